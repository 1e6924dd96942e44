/** Finds, adds and removes the entries of the status page that show a node. */
import type { AppliedPage } from '../schema/status-page-settings.ts';

export type PublicGroups = NonNullable<AppliedPage['groups']>;
export type PublicEntry = PublicGroups[number]['services'][number];

export function entriesOfNode({ groups = [] }: AppliedPage, name: string): PublicEntry[] {
  return groups.flatMap(({ services }) => services.filter(({ node }) => node === name));
}

/** A group that becomes empty is removed too. */
export function withoutEntries(
  groups: PublicGroups,
  isRemoved: (entry: PublicEntry) => boolean,
): PublicGroups {
  return groups
    .map(({ name, services }) => ({ name, services: services.filter((entry) => !isRemoved(entry)) }))
    .filter(({ services }) => services.length > 0);
}

/** Moves a node to the end of the group `heading`, which may be new. Without `name`, the entry keeps its public name. */
export function withNodeIn(groups: PublicGroups, node: string, heading: string, name = ''): PublicGroups {
  const entry = { ...entriesOfNode({ groups }, node)[0], node, ...(name !== '' && { name }) };
  const others = withoutEntries(groups, (each) => each.node === node);
  const group = others.findLast(({ name }) => name === heading);
  if (group === undefined) return [...others, { name: heading, services: [entry] }];
  group.services.push(entry);
  return others;
}

export function stillPublishedText(name: string): string {
  return `the status page names ${name}, and will show that entry as "Not monitored" until an operator removes it from status_page.groups`;
}
