/** Reads the definitions that `rollcall apply` has stored, and finds the hosts that can run them. */

import { ExpectedError } from '../../../../proto/errors.ts';
import { defaultAppliedPolicy, refusalOf, tooOldText } from '../../../../proto/schema/applied-rights.ts';
import type { NodeRow } from '../../../../proto/schema/catalog.ts';
import type {
  AppliedDefinitions,
  DefinitionKind,
  FleetCheckDefinition,
} from '../../../../proto/schema/definitions/applied.ts';
import { parsedOrNull } from '../parsed-rows.ts';
import type { State } from '../state.ts';
import type { AppliedRow } from './state.ts';

/** Returns the parsed definition. Throws PROTOCOL if this server cannot parse it. */
export function parsed<Kind extends DefinitionKind>(kind: Kind, row: AppliedRow): AppliedDefinitions[Kind] {
  const definition = parsedOrNull(kind, row);
  if (definition === null) throw new ExpectedError('PROTOCOL', unreadableText(row));
  return definition;
}

export function unreadableText({ kind, name }: AppliedRow): string {
  return `The leader cannot read "${name}" in ${kind}: upgrade all servers to the same version, or apply it again.`;
}

/**
 * Returns the nodes that run a rollcall agent, whether alive, failed or left. Such a node has a `journalId`,
 * because only rollcall agents send their journal of changes to the servers. Serf and Consul members never
 * do.
 */
export function agentNodes({ catalog }: Readonly<State>): NodeRow[] {
  return catalog.nodes().filter(({ external, journalId }) => !external && journalId !== '');
}

/** Returns why the node's agent would refuse one of the checks, or null if it would run them all. */
export function refusalOn({ settings }: NodeRow, checks: readonly FleetCheckDefinition[]): string | null {
  if (checks.some(({ level = 0 }) => level > (settings?.level ?? 0))) return tooOldText;
  const rights = new Set(checks.flatMap((check) => check.rights));
  return refusalOf(settings?.appliedChecks ?? defaultAppliedPolicy, [...rights]);
}
