import type { Work } from '../../../../proto/runtime/slices/scheduler.ts';
import { fleetKinds } from '../../../../proto/schema/constants.ts';
import type { FleetKind } from '../../../../proto/schema/definitions/fleet.ts';
import type { FleetSource } from '../../../../proto/schema/rpc/fleet.ts';

/** As in a file for `rollcall apply`. */
export type Definitions = Partial<Record<FleetKind, readonly object[]>>;

export function sourcesOf(definitions: Definitions): FleetSource[] {
  return fleetKinds.flatMap((kind) =>
    (definitions[kind] ?? []).map((each) => ({ kind, source: JSON.stringify(each) })),
  );
}

/** Runs the work without pauses. */
export function finish<Result>(work: Work<Result>): Result {
  for (let step = work.next(); ; step = work.next()) if (step.done) return step.value;
}
