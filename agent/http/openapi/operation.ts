/** How a route is described in the OpenAPI document. Its path, method and permissions come from the route table. */
import type { z } from 'zod';

export interface Operation {
  readonly summary: string;
  /** Query parameters and what they do. */
  readonly query?: Readonly<Record<string, string>>;
  /** The schema that checks the body. A text is the content type of a body that is no JSON. */
  readonly body?: z.ZodType | string;
  /** Of the response with status 200. A text is the content type of a response that is no JSON; without one it is empty. */
  readonly answer?: z.ZodType | string;
}

/** By method and path, as in the route table: `GET /v1/catalog/nodes`. */
export type Operations = Readonly<Record<string, Operation>>;

/** The type of the JSON that a schema describes. */
export type JsonOf<Schema> = DeepReadonly<z.output<Schema>>;

/** Leaves `unknown` and the recursive type of `z.json()` as they are. */
type DeepReadonly<Value> = z.core.util.JSONType extends Value
  ? Value
  : { readonly [Key in keyof Value]: DeepReadonly<Value[Key]> };

/** The JSON of the response; `never` if the operation has none. */
export type AnswerOf<Described> = Described extends { readonly answer: infer Schema extends z.ZodType }
  ? JsonOf<Schema>
  : never;
