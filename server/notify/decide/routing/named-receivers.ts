/**
 * Finds the `receivers` of the target, cron job or fleet check that a problem belongs to. They are read from
 * the stored definition and never from the catalog, so that a host cannot choose who is told.
 */
import type { ProblemSubject } from '../../../../proto/schema/rpc/problems.ts';
import { editableRow } from '../../../state/fsm/applied/edit-commands.ts';
import type { AppliedRow } from '../../../state/fsm/applied/state.ts';
import { isSelected } from '../../../state/fsm/applied-selection.ts';
import { parsedOrNull } from '../../../state/fsm/parsed-rows.ts';
import { rowWithKey } from '../../../state/fsm/problems/state.ts';
import { withSite } from '../../../state/fsm/site-members.ts';
import type { State } from '../../../state/fsm/state.ts';

/** The definitions that a planned change puts in the place of stored ones. */
type Replacements = ReadonlyMap<AppliedRow | undefined, { readonly receivers?: readonly string[] }>;

/** Returns undefined if no definition of `rollcall apply` is behind the subject. */
export function namedReceivers(
  state: Readonly<State>,
  { node, check, serviceName }: ProblemSubject,
  replacements?: Replacements,
): readonly string[] | undefined {
  if (node === '') return sharedByCauses(state, serviceName, replacements);
  const row = editableRow(state, node) ?? fleetCheckRow(state, node, check);
  return row && ((replacements?.get(row) ?? parsedOrNull(row.kind, row))?.receivers ?? []);
}

function fleetCheckRow({ catalog, applied }: Readonly<State>, node: string, check: string) {
  const definition = catalog.check(node, check)?.definition;
  if (definition?.FleetCheck !== true) return undefined;
  const row = applied.fleet_checks.get(definition.RefusedFleetCheck ?? definition.ItemOf ?? check);
  const host = catalog.node(node)!;
  return row?.select && !host.external && isSelected(row.select, host) ? row : undefined;
}

/** A whole service has the entries that all the checks have which keep it down. */
function sharedByCauses(state: Readonly<State>, service: string, replacements?: Replacements) {
  let shared: readonly string[] | undefined;
  for (const key of state.problems.get('')?.get(service)?.causes ?? []) {
    const cause = rowWithKey(state, key);
    const own = cause && namedReceivers(state, cause.subject, replacements);
    if (own === undefined) return undefined;
    shared = shared?.filter((entry) => own.includes(entry)) ?? own;
  }
  return shared;
}

/** Adds what routes need to know and the problem does not store: its site and its `receivers`. */
export function forRoutes<Subject extends ProblemSubject>(
  state: Readonly<State>,
  subject: Subject,
  receivers = namedReceivers(state, subject),
): Subject & { readonly receivers?: readonly string[] } {
  return withSite(state, receivers?.length ? { ...subject, receivers } : subject);
}
