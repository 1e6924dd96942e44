/**
 * Declares RPC methods. Parameters have a schema, because servers validate them; results have only a type.
 */
import * as z from 'zod';

export interface WireMethod<Kind = 'calls' | 'messages' | 'streams', Params = unknown, Result = unknown> {
  readonly kind: Kind;
  readonly params: z.ZodType<Params>;
  /**
   * Exists only to carry the TypeScript type of the answer, or of a stream's items. It is never set at run
   * time.
   */
  readonly result?: Result;
  /**
   * Converts the parameters for the handler. Only the methods of forwarded HTTP routes have this function.
   */
  parse?(params: Params): unknown;
}

export type Nothing = Record<string, never>;
export const noParams = z.object({});

/** A method with one response. */
export function call<Params>(params: z.ZodType<Params>) {
  return { returns: <Answer>(): WireMethod<'calls', Params, Answer> => ({ kind: 'calls', params }) };
}

/** A method without a response. */
export function message<Params>(params: z.ZodType<Params>): WireMethod<'messages', Params, never> {
  return { kind: 'messages', params };
}

/** Declares a method that responds with a stream of items. Either side can end the stream. */
export function stream<Params>(params: z.ZodType<Params>) {
  return { yields: <Item>(): WireMethod<'streams', Params, Item> => ({ kind: 'streams', params }) };
}
