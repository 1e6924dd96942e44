/**
 * Limits what a server decodes from a caller that is not a server. The limits are checked on the encoded
 * bytes, before any value is built. `server/api/rpc/request-limit.ts` chooses the limit of a request. Frames
 * of servers are not checked.
 */
import { beyondLimit, decodeUntrusted, type InputLimit } from '../encoding/codec.ts';
import { countPacked } from '../encoding/count-values.ts';
import { ExpectedError } from '../errors.ts';
import { agentFrameBytesMax, type Frame } from './frames.ts';

export const inputLimits = {
  /**
   * What is decoded before a token is checked. The largest valid request without a token is a login with a
   * JWT of 16 KiB.
   */
  small: { bytesMax: 64 * 1024, valuesMax: 1_024 },
  /** For callers with a token, and for answers. `keysMax` applies only to requests. */
  usual: { bytesMax: 4 * 1024 * 1024, valuesMax: 65_536, keysMax: 12_288 },
  /** For the writes of an operator, such as `rollcall apply` with 30,000 definitions. */
  operator: { bytesMax: agentFrameBytesMax, valuesMax: 524_288 },
} as const satisfies Record<string, InputLimit>;

/**
 * Maximum number of values in all pieces of one answer. The largest valid answer, to `agent.values`, has
 * 135,000.
 */
export const piecesValuesMax = 3 * inputLimits.usual.valuesMax;

/** Maximum number of keys in one map of an answer. `agent.output` has one for each check. */
const answerKeysMax = 10_000;

/** The MessagePack header of a list without items. A short list adds its length to this byte. */
const listHeader = 0x90;

/**
 * Reads the method and the token of the request `[method, params, credit, token]` without decoding its
 * parameters. Throws TOO_LARGE if the request is beyond every limit, and PROTOCOL if it has another shape.
 */
export function readRequestHead(body: Uint8Array): { method: string; token: string | undefined } {
  const { operator, small } = inputLimits;
  const count = (body[0] ?? 0) - listHeader;
  if (count < 2 || count > 4) throw new ExpectedError('PROTOCOL', 'a request must be a list of 2 to 4 items');
  const items: unknown[] = [];
  for (let start = 1; items.length < count;) {
    const { values, end } = countPacked(body, operator.valuesMax, start);
    if (values > operator.valuesMax) throw beyondLimit(operator);
    items.push(items.length === 1 ? null : decodeUntrusted(body.subarray(start, end), small));
    start = end;
  }
  const [method, , , token] = items;
  if (typeof method !== 'string') throw new ExpectedError('PROTOCOL', 'request without a method name');
  return { method, token: typeof token === 'string' ? token : undefined };
}

/**
 * Throws TOO_LARGE if a frame is beyond its limit. Requests pass, because the dispatcher checks them once it
 * has read their token. `pieces` has the sum of the earlier pieces of the same answer.
 */
export function checkFrame({ kind, body }: Frame, pieces = { receivedValues: 0 }): void {
  if (kind === 'call' || kind === 'message' || kind === 'open' || body.length === 0) return;
  const isResult = kind === 'answer' || kind === 'item' || kind === 'piece';
  const limit = isResult ? inputLimits.usual : inputLimits.small;
  const { values } = countPacked(body, limit.valuesMax, 0, answerKeysMax);
  if (values > limit.valuesMax || body.length > limit.bytesMax) throw beyondLimit(limit);
  if (kind !== 'piece') return;
  pieces.receivedValues += values;
  if (pieces.receivedValues > piecesValuesMax)
    throw new ExpectedError('TOO_LARGE', `an answer has more than ${piecesValuesMax} values`);
}
