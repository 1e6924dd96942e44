/**
 * The one warning that all members of an enrolled cluster share that take part in gossip but have never
 * proved who they are.
 */
import { formatAddress } from '../../../proto/parse/address.ts';
import { type GossipMember, isUp } from '../../gossip-view.ts';
import { findOpenWarning, type WarningDraft } from '../../state/fsm/cluster/server-warnings.ts';
import type { LeaderContext } from '../context.ts';
import { draftOf } from './find-warnings.ts';

/** The time that a new host has to call the leader. */
const callMs = 45_000;
/**
 * How long a failed member counts, and how long the warning lasts at least, so that members that come and go
 * cause few notifications.
 */
const keptMs = 600_000;
const namedMax = 3;

export function findMemberWarning(leader: LeaderContext, leadingMs: number): WarningDraft[] {
  const { clock, enrollment, gossip } = leader;
  if (!enrollment || enrollment.allowGossipMembers) return [];
  const state = leader.state();
  const wallMs = clock.wallMs();
  const isUnknown = (member: GossipMember) => {
    const { name, sinceWallMs } = member;
    if (state.catalog.node(name)?.external === false) return false;
    if (isUp(member)) return true;
    const wasNode =
      state.enrolledNodes.has(name) || state.revokedNames.has(name) || state.absentNodes.has(name);
    return member.state === 'failed' && !wasNode && wallMs - sinceWallMs < keptMs;
  };
  const unknown = gossip.members().filter(isUnknown);
  const { isOpen: _, ...draft } = draftOf(leader, 'members', '', leader.id);
  const open = findOpenWarning(state, draft);
  if (open !== undefined)
    return unknown.length > 0 || wallMs - open.sinceWallMs < keptMs ? [{ ...draft, output: '' }] : [];
  const overdue = unknown.filter(({ sinceWallMs }) => Math.min(leadingMs, wallMs - sinceWallMs) >= callMs);
  return overdue.length === 0 ? [] : [{ ...draft, output: textOf(overdue) }];
}

function textOf(members: readonly GossipMember[]): string {
  // The sender chooses the name, and the text goes to people.
  const named = members
    .slice(0, namedMax)
    .map((member) => `${member.name.slice(0, 64).replace(/[^\w.-]/g, '?')} at ${formatAddress(member)}`);
  return [
    `Gossip has members that have shown no certificate and token to the servers, such as ${named.join(', ')}. They are not monitored.`,
    'If they are your hosts, enroll them, or run `rollcall doctor` there. For agents of Consul or Serf, set enrollment.allow_gossip_members.',
    'Otherwise somebody misuses the gossip key: revoke that host and run `rollcall keyring rotate`.',
  ].join(' ');
}
