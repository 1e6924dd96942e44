/** How a route is described in the OpenAPI document. Its path, method and permissions come from the route table. */
import type { z } from 'zod';
import type { JsonOf } from '../../../proto/schema/api/operation.ts';

export type { JsonOf };

export interface Operation {
  readonly summary: string;
  /**
   * Says which permission is needed when, for a route whose permissions depend on the request. The text continues
   * "With access control, ", and replaces the sentence that is generated from the route table.
   */
  readonly rights?: string;
  /** Query parameters and what they do. */
  readonly query?: Readonly<Record<string, string>>;
  /** The schema that validates the request body, or a content type if the body is not JSON. */
  readonly body?: z.ZodType | string;
  /**
   * The schema of the response with status 200, or a content type if the response is not JSON. Missing if the response
   * is empty.
   */
  readonly answer?: z.ZodType | string;
}

/** Route descriptions, keyed by method and path as in the route table, such as `GET /v1/catalog/nodes`. */
export type Operations = Readonly<Record<string, Operation>>;

/** The type of the JSON that an operation responds with, or `never` if its response is not JSON. */
export type AnswerOf<Described> = Described extends { readonly answer: infer Schema extends z.ZodType }
  ? JsonOf<Schema>
  : never;
