/** How often agents compare their services and checks with the catalog. The leader uses it to find agents that have stopped doing so. */

/** Least time between two comparisons in a small cluster; a random part of up to the same length is added. */
export const compareIntervalMs = 60_000;
const membersPerScale = 128;

/** Factor for intervals, as in Consul: 1 up to 128 members, plus 1 for each doubling. */
export function scaleFactor(members: number): number {
  return members <= membersPerScale ? 1 : 1 + Math.ceil(Math.log2(members / membersPerScale));
}
