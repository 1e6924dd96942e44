import { appliedKinds } from '../../../proto/schema/constants.ts';
import type { AppliedKind } from '../../../proto/schema/definitions/applied.ts';
import type { AppliedSource } from '../../../proto/schema/rpc/applied.ts';

/** As in a file for `rollcall apply`. */
export type Definitions = Partial<Record<AppliedKind, readonly object[]>>;

export function sourcesOf(definitions: Definitions): AppliedSource[] {
  return appliedKinds.flatMap((kind) =>
    (definitions[kind] ?? []).map((each) => ({ kind, source: JSON.stringify(each) })),
  );
}
