/**
 * Formulas for how timeouts and retransmissions grow with the cluster. They are the same as in memberlist and
 * Serf, so that all members of a mixed cluster behave alike. `members` is always the length of the whole
 * member list, including this node and dead and left members.
 */

/** How often one broadcast is sent: multiplier × ⌈log10(members + 1)⌉. */
export function transmitLimit(multiplier: number, members: number): number {
  return multiplier * Math.ceil(Math.log10(members + 1));
}

/**
 * Number of confirmations that reduce a suspicion timeout to its minimum. It is 0 if the cluster has too few
 * other members to confirm.
 */
export function confirmationsRequired(suspicionMultiplier: number, members: number): number {
  const required = suspicionMultiplier - 2;
  return members - 2 < required ? 0 : Math.max(0, required);
}

/** Minimum suspicion timeout: multiplier × max(1, log10 members) × probe interval. */
export function suspicionMinMs(multiplier: number, members: number, probeIntervalMs: number): number {
  const scale = Math.max(1, Math.log10(Math.max(1, members)));
  // memberlist truncates the logarithm to three decimals.
  return (multiplier * Math.floor(scale * 1_000) * probeIntervalMs) / 1_000;
}

/**
 * Suspicion timeout after `confirmations` by other members (LHA-Suspicion in the Lifeguard paper). It falls
 * logarithmically from the maximum to the minimum: the first confirmation counts most.
 */
export function suspicionTimeoutMs(
  minMs: number,
  maxMs: number,
  confirmations: number,
  confirmationsRequired: number,
): number {
  if (confirmationsRequired < 1) return minMs;
  const share = Math.log(confirmations + 1) / Math.log(confirmationsRequired + 1);
  return Math.max(minMs, Math.floor(maxMs - (maxMs - minMs) * share));
}

/**
 * Scales the push/pull interval with the cluster, because each push/pull gets larger: ×2 from 33 members on,
 * ×3 from 65, ×4 from 129 …
 */
export function pushPullIntervalMs(intervalMs: number, members: number): number {
  if (members <= 32) return intervalMs;
  return intervalMs * (Math.ceil(Math.log2(members) - 5) + 1);
}

/**
 * Shortest delay of an extra push/pull, which memberlist does not have: a tenth of the unscaled interval.
 * Beyond 500 members it grows in proportion to the member list, so that the bytes per second of repeated
 * push/pulls do not grow with the cluster.
 */
export function extraPushPullDelayMs(intervalMs: number, members: number): number {
  return (intervalMs / 10) * Math.max(1, members / 500);
}

/** Default timeout of a Serf query. */
export function queryTimeoutMs(gossipIntervalMs: number, multiplier: number, members: number): number {
  return gossipIntervalMs * multiplier * Math.ceil(Math.log10(members + 1));
}

/** Timeouts are multiplied by the health score + 1 (LHA-Probe in the Lifeguard paper); score 0 is healthy. */
export function scaleTimeout(intervalMs: number, healthScore: number): number {
  return intervalMs * (healthScore + 1);
}

/**
 * Probability that a reconnect round tries to reach a failed member: the ratio of failed to alive members.
 */
export function reconnectChance(failed: number, alive: number): number {
  return Math.min(1, failed / Math.max(1, alive));
}
