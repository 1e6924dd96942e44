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

/** Whether customers would take two names for the same. */
export function isSameName(one: string, other: string): boolean {
  return one.trim().toLowerCase() === other.trim().toLowerCase();
}

/** Whether the name of a node has a host name with a domain, or an IPv4 address, as in `10.0.0.7-8080-health`. */
export function looksLikeAddress(name: string): boolean {
  return /\w\.[a-z]{2}|\d+\.\d+\.\d+\.\d+/i.test(name);
}

/**
 * Puts `entry` in the place of `old` if that is in the group `heading`, and otherwise at the end of that group,
 * which may be new.
 */
export function withEntryIn(
  groups: PublicGroups,
  heading: string,
  entry: PublicEntry,
  old?: PublicEntry,
): PublicGroups {
  const isOfOld = groups.some(({ name, services }) => isSameName(name, heading) && services.includes(old!));
  if (isOfOld)
    return groups.map(({ name, services }) => ({
      name,
      services: services.map((each) => (each === old ? entry : each)),
    }));
  const others = withoutEntries(groups, (each) => each === old);
  const group = others.findLast(({ name }) => isSameName(name, heading));
  if (group === undefined) return [...others, { name: heading, services: [entry] }];
  group.services.push(entry);
  return others;
}

/** Publishes a node under `heading`. Without `name`, a node that is published already keeps its public name. */
export function withNodeIn(groups: PublicGroups, node: string, heading: string, name = ''): PublicGroups {
  const [old] = entriesOfNode({ groups }, node);
  return withEntryIn(groups, heading, { ...old, node, ...(name !== '' && { name }) }, old);
}

export function stillPublishedText(name: string): string {
  return `the status page names ${name}, and will show that entry as "Not monitored" until an operator removes it from status_page.groups`;
}
