/**
 * How often agents compare their services and checks with the catalog. The leader uses it to find agents that
 * have stopped doing so.
 */

/**
 * Minimum time between two anti-entropy comparisons in a small cluster. A random delay of up to the same
 * length is added.
 */
export const compareIntervalMs = 60_000;
/**
 * The same for a remote agent. Its traffic may be metered, and it compares after each lost connection anyway.
 */
export const remoteCompareIntervalMs = 5 * 60_000;
/** How long the pings of a remote agent may arrive without its results, before the leader warns. */
export const syncDelayMsMax = 35_000;
const membersPerScale = 128;

/**
 * Returns the factor by which intervals grow with the size of the cluster, as in Consul: 1 up to 128 members,
 * plus 1 for each doubling.
 */
export function scaleFactor(members: number): number {
  return members <= membersPerScale ? 1 : 1 + Math.ceil(Math.log2(members / membersPerScale));
}
