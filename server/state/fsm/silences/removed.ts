/**
 * Finds the silences that name only something that was removed. They end, so that a successor with its name is
 * not silent. A pattern, a tag or a label means whatever matches, so such silences stay.
 */

import type { CheckRow } from '../../../../proto/schema/catalog.ts';
import { labelsOf } from '../../../../proto/schema/check-labels.ts';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import type { SilenceMatch } from '../../../../proto/schema/rpc/silences.ts';
import { fleetCheckOf } from '../applied-selection.ts';
import type { Change } from '../change.ts';
import type { MemberState } from '../site-members.ts';
import { matchesSubject } from './match.ts';
import { silenceSubjectOf } from './planned-suppression.ts';

/** The part of the table of problems that says on which hosts `rollcall leave` is running. */
export type RetiringNodes = { readonly retiringNodes: ReadonlyMap<string, number> };
type RemovalChange = Change<RetiringNodes>;
export type IsOrphan = (match: SilenceMatch) => boolean;

const isSame = (pattern: string, name: string) => pattern.toLowerCase() === name.toLowerCase();

/** Returns the test for the silences that name this node or site. */
export function orphansOfNode(name: string): IsOrphan {
  return ({ node, labels }) => isSame(node, name) || isSame(labels.site ?? '', name);
}

/** Whether a silence names this fleet check, or one of its items. */
export function namesFleetCheck({ check }: SilenceMatch, name: string): boolean {
  return isSame(check, name) || check.startsWith(`${name}:`);
}

/** Returns the test for the silences that have lost their subject with this event, or null if none can have. */
export function orphansOf(change: RemovalChange, event: HealthEvent): IsOrphan | null {
  const { Kind, Node, Check, ServiceName } = event;
  if (isNodeGone(change, event)) return orphansOfNode(Node);
  if (event.Cause !== 'operator') return null;
  if (Kind === 'service.retired' && change.catalog.discovery.of(ServiceName) === undefined)
    return ({ service }) => isSame(service, ServiceName);
  if (Kind === 'check.removed' && change.catalog.node(Node)?.appliedAs === 'targets')
    return ({ node, check }) => isSame(node, Node) && isSame(check, Check);
  return null;
}

/** A host that only shuts down keeps its silences, even if the servers do not expect it back. */
function isNodeGone({ state }: RemovalChange, { Kind, Node, Cause }: HealthEvent): boolean {
  if (Kind === 'node.left') return Cause === 'operator' || state.retiringNodes.has(Node);
  return (Kind === 'node.reaped' || Kind === 'node.retired') && (Cause === 'operator' || Cause === 'leave');
}

/** The silences of a removed fleet check or of its items, unless they also cover a check that stays. */
export function orphansOfFleetCheck(
  { state, catalog }: Change<Omit<MemberState, 'catalog'>>,
  name: string,
): IsOrphan | null {
  const covers = (match: SilenceMatch, row: CheckRow) => {
    const named = {
      node: row.node,
      service: row.serviceId,
      check: row.id,
      name: row.name,
      labels: labelsOf(row),
    };
    return fleetCheckOf(row) !== name && matchesSubject(match, silenceSubjectOf(state, named));
  };
  return (match) =>
    namesFleetCheck(match, name) &&
    !catalog.names().some((node) => catalog.checksOf(node).some((row) => covers(match, row)));
}
