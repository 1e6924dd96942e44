/** Decides which entries of the status page a planned maintenance affects, and what is published about it. */

import type { Access } from '../../../../proto/acl/access.ts';
import type { ParamsOf, ResultOf } from '../../../../proto/rpc/rpc.ts';
import { isSite } from '../../../../proto/schema/catalog.ts';
import type { Announcement } from '../../../../proto/schema/rpc/maintenance.ts';
import type { Silence } from '../../../../proto/schema/rpc/silences.ts';
import { groupPlans } from '../../../../proto/status-page/plan-groups.ts';
import { maintainedNodes } from '../../../leader/planned-maintenance.ts';
import { anyService } from '../../../state/catalog/dependents.ts';
import { servicesOn } from '../../../state/fsm/causes/declared.ts';
import { membersOf as hostsOfTarget } from '../../../state/fsm/causes/member.ts';
import { upcomingOccurrence } from '../../../state/fsm/silences/match.ts';
import { membersOf } from '../../../state/fsm/site-members.ts';
import type { State } from '../../../state/fsm/state.ts';

type Entries = ParamsOf<'maintenance.announced'>['entries'];

const weekMs = 7 * 24 * 3_600_000;
/** Enough for a plan that repeats every hour. */
const pastOccurrencesMax = 200;

/**
 * Returns the names of the readable entries that work on these nodes affects: the nodes, the members of a
 * site, the services of a host, the targets and cron jobs that name any of these in `depends_on`, and the
 * targets that depend on a host because they are at its address.
 */
export function affectedEntries(
  state: Readonly<State>,
  named: readonly string[],
  entries: Entries,
  access: Access,
): string[] {
  const { catalog } = state;
  const nodes = named.flatMap((name) => (isSite(catalog.node(name)) ? membersOf(state, name) : name));
  const services = new Set(nodes.flatMap((node) => servicesOn(state, node)));
  const parents = [
    ...nodes.flatMap((node) => [{ node }, { node, service: anyService }]),
    ...[...services].map((service) => ({ service })),
  ];
  const dependents = parents.flatMap((parent) =>
    [...catalog.lookups.dependents.of(parent)].map(([name]) => name),
  );
  const hosts = new Set(nodes);
  const atHosts = entries.flatMap(({ subject: node }) =>
    catalog
      .checksOf(node)
      .some(({ id }) => hostsOfTarget({ state }, { node, check: id }).some((host) => hosts.has(host)))
      ? node
      : [],
  );
  const affected = {
    service: services,
    node: new Set([...nodes, ...atHosts, ...dependents.filter((name) => catalog.node(name)?.external)]),
  };
  const names = entries
    .filter(({ kind, subject }) => affected[kind].has(subject) && access.readsWhole(kind, subject))
    .map(({ subject, name, showsTitle }) => (showsTitle && catalog.node(subject)?.title) || name);
  return [...new Set(names)];
}

/**
 * The result is published, so it has neither the reason nor the author of a silence. A plan for several nodes
 * is one announcement.
 */
export function announcementsOf(
  state: Readonly<State>,
  { entries, withPast }: ParamsOf<'maintenance.announced'>,
  access: Access,
  nowWallMs: number,
): ResultOf<'maintenance.announced'> {
  const unlisted: string[] = [];
  const parts = [...state.silences.values()].flatMap((silence) => {
    const { announcement } = silence;
    if (announcement === undefined) {
      if (silence.isMaintenance) unlisted.push(silence.id);
      return [];
    }
    const past = withPast ? lastOccurrence(silence, announcement.atWallMs, nowWallMs) : null;
    return [past, upcomingOccurrence(silence, nowWallMs)].flatMap((times) =>
      times ? { silence, ...announcement, times } : [],
    );
  });
  const plans = groupPlans(
    parts,
    ({ silence, text }) => [text, silence.durationMs],
    ({ times }) => times.fromWallMs,
  );
  const announcements = plans.flatMap((plan): Announcement[] => {
    const [{ silence, text, atWallMs, times }] = plan;
    const nodes = plan.flatMap((part) => maintainedNodes(state, part.silence));
    const names = affectedEntries(state, nodes, entries, access);
    if (names.length === 0) {
      unlisted.push(...plan.map((part) => part.silence.id));
      return [];
    }
    // The next time of a weekly maintenance appears when the previous time ends.
    const listedWallMs = silence.recurring ? times.untilWallMs - weekMs : 0;
    const updatedWallMs = Math.max(atWallMs, listedWallMs <= nowWallMs ? listedWallMs : 0);
    const id = silence.recurring ? `${silence.id}-${times.fromWallMs}` : silence.id;
    return [{ id, text, ...times, updatedWallMs, names }];
  });
  return { announcements, ...(withPast && { unlisted }) };
}

/** Returns the last time of a plan that has ended within a week, and after the plan was saved. */
function lastOccurrence(silence: Silence, savedWallMs: number, nowWallMs: number) {
  let last: ReturnType<typeof upcomingOccurrence> = null;
  for (let count = 0; count < pastOccurrencesMax; count++) {
    const next = upcomingOccurrence(silence, last?.untilWallMs ?? Math.max(savedWallMs, nowWallMs - weekMs));
    if (next === null || next.untilWallMs > nowWallMs) return last;
    last = next;
  }
  return null;
}
