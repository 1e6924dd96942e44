/** How much one node may store in the catalog and write to the servers. The keys are in the `limits` block of the configuration. */
export interface NodeLimits {
  /** Number of services and checks. */
  readonly rowsMax: number;
  /** Their total size in bytes, as `server/catalog/data-size.ts` counts it. */
  readonly bytesMax: number;
  /** Long-term rates. A node may exceed them for a while; see `server/leader/rate-limits.ts`. */
  readonly eventsPerSecond: number;
  readonly bytesPerSecond: number;
}

/** A host with 2,000 checks that all have 4 KiB of output uses about three quarters of the size. */
export const nodeLimitsDefault: NodeLimits = {
  rowsMax: 10_000,
  bytesMax: 12 * 1024 * 1024,
  eventsPerSecond: 20,
  bytesPerSecond: 256 * 1024,
};
