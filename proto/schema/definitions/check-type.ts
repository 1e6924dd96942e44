/**
 * Describes one check type: its configuration keys, and how they are converted to the spec, that is, the
 * validated settings with which a check of this type runs.
 */

import type { z } from 'zod';
import type { DefinedTypeName } from '../check-type-table.ts';
import type { Refuse } from './fields.ts';

export interface CheckTypeSchema<Name extends string, Shape extends z.ZodRawShape, Spec> {
  readonly type: Name;
  /** The keys that select this type: a definition that sets any of them is a check of this type. */
  readonly chosenBy: ReadonlyArray<keyof Shape & string>;
  /** Schemas of the keys that this type accepts in addition to the keys common to all checks. */
  readonly keys: Shape;
  /**
   * The keys that an editor may use in the check of a target: those that can contain a secret, and the others.
   * A key that is not named here is refused and hidden.
   */
  readonly editorKeys?: { readonly [Class in 'public' | 'secret']?: ReadonlyArray<keyof Shape & string> };
  /**
   * Whether a check of this type needs a schedule (`interval` or `cron`). It is optional for alias checks,
   * and TTL checks have none.
   */
  readonly timetable: 'required' | 'optional' | 'none';
  /** Default timeout of a run, in milliseconds. */
  readonly timeoutMs: number;
  /**
   * Builds the check's type-specific settings (the spec) from the parsed keys, and reports invalid values
   * through `refuse`. If any value is reported, the returned spec is discarded.
   */
  spec(raw: z.output<z.ZodObject<Shape>>, refuse: Refuse): Spec;
}

/** Defines a check type. It wraps `spec` so that each spec contains the name of its type. */
export function checkTypeSchema<
  Name extends DefinedTypeName,
  Shape extends z.ZodRawShape,
  Spec extends object,
>(schema: CheckTypeSchema<Name, Shape, Spec>): CheckTypeSchema<Name, Shape, { type: Name } & Spec> {
  return { ...schema, spec: (raw, refuse) => ({ type: schema.type, ...schema.spec(raw, refuse) }) };
}

/** Default timeouts of script checks and network checks, as in Consul. */
export const scriptTimeoutMs = 30_000;
export const networkTimeoutMs = 10_000;
