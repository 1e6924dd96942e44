import type { Work } from '../../../../proto/runtime/slices/scheduler.ts';
import { definitionKinds } from '../../../../proto/schema/constants.ts';
import type { DefinitionKind } from '../../../../proto/schema/definitions/applied.ts';
import type { DefinitionSource } from '../../../../proto/schema/rpc/applied.ts';

/** As in a file for `rollcall apply`. */
export type Definitions = Partial<Record<DefinitionKind, readonly object[]>>;

export function sourcesOf(definitions: Definitions): DefinitionSource[] {
  return definitionKinds.flatMap((kind) =>
    (definitions[kind] ?? []).map((each) => ({ kind, source: JSON.stringify(each) })),
  );
}

/** Runs the work without pauses. */
export function finish<Result>(work: Work<Result>): Result {
  for (let step = work.next(); ; step = work.next()) if (step.done) return step.value;
}
