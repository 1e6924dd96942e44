/** Decides which entries of the status page a planned maintenance affects, and what is published about it. */
import type { Access } from '../../../../proto/acl/access.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import { isSite } from '../../../../proto/schema/catalog.ts';
import type { Announcement } from '../../../../proto/schema/rpc/maintenance.ts';
import { maintainedNodes } from '../../../leader/closing-hours.ts';
import { anyService } from '../../../state/catalog/dependents.ts';
import { servicesOn } from '../../../state/fsm/causes/declared.ts';
import { upcomingOccurrence } from '../../../state/fsm/silences/match.ts';
import { membersOf } from '../../../state/fsm/site-members.ts';
import type { State } from '../../../state/fsm/state.ts';

type Entries = ParamsOf<'maintenance.announced'>['entries'];

const weekMs = 7 * 24 * 3_600_000;

/**
 * Returns the names of the readable entries that work on these nodes affects: the nodes, the members of a
 * site, the services of a host, and the targets and cron jobs that name any of these in `depends_on`.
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
  const affected = {
    service: services,
    node: new Set([...nodes, ...dependents.filter((name) => catalog.node(name)?.external)]),
  };
  const names = entries
    .filter(({ kind, subject }) => affected[kind].has(subject) && access.readsWhole(kind, subject))
    .map(({ subject, name, showsTitle }) => (showsTitle && catalog.node(subject)?.title) || name);
  return [...new Set(names)];
}

/** The result is published, so it has neither the reason nor the author of a silence. */
export function announcementsOf(
  state: Readonly<State>,
  entries: Entries,
  access: Access,
  nowWallMs: number,
): Announcement[] {
  return [...state.silences.values()].flatMap((silence) => {
    const { id, announcement, recurring } = silence;
    const times = announcement && upcomingOccurrence(silence, nowWallMs);
    if (!times) return [];
    const names = affectedEntries(state, maintainedNodes(state, silence), entries, access);
    if (names.length === 0) return [];
    // The next time of a weekly maintenance appears when the previous time ends.
    const listedWallMs = recurring ? times.untilWallMs - weekMs : 0;
    const updatedWallMs = Math.max(announcement.atWallMs, listedWallMs <= nowWallMs ? listedWallMs : 0);
    return {
      id: recurring ? `${id}-${times.fromWallMs}` : id,
      text: announcement.text,
      ...times,
      updatedWallMs,
      names,
    };
  });
}
