/**
 * How much one node may store in the catalog and write to the servers. The keys are in the `limits` block of
 * the configuration.
 */
export interface NodeLimits {
  /** Maximum number of services and checks of one node, counted together. */
  readonly rowsMax: number;
  /**
   * Maximum number of services of one node. One change, such as a failing check of the node, can affect all
   * of them.
   */
  readonly servicesMax: number;
  /**
   * Maximum total size of a node's services and checks in bytes, as `server/state/catalog/data-size.ts`
   * counts it.
   */
  readonly bytesMax: number;
  /**
   * Maximum sustained rates of events and bytes that a node may write. Short bursts may exceed them; see
   * `server/leader/rate-limits.ts`.
   */
  readonly eventsPerSecond: number;
  readonly bytesPerSecond: number;
}

/**
 * The default limits. For scale, a host with 2,000 checks that each have 4 KiB of output uses about three
 * quarters of `bytesMax`. `npm run bench:requests` measures for how long a node at these limits can block a
 * server.
 */
export const nodeLimitsDefault: NodeLimits = {
  rowsMax: 5_500,
  servicesMax: 500,
  bytesMax: 12 * 1024 * 1024,
  eventsPerSecond: 20,
  bytesPerSecond: 256 * 1024,
};
