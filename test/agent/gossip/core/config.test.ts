import { expect, test } from 'vitest';
import { gossipProfiles } from '../../../../agent/gossip/core/config.ts';

// memberlist's default configuration; stock members expect this timing.
test('the profiles have the values of memberlist', () => {
  const { lan, wan, local } = gossipProfiles;
  const rows = [lan, wan, local].map((profile) => [
    profile.streamTimeoutMs,
    profile.indirectChecks,
    profile.retransmitMultiplier,
    profile.suspicionMultiplier,
    profile.suspicionMaxTimeoutMultiplier,
    profile.pushPullIntervalMs,
    profile.probeTimeoutMs,
    profile.probeIntervalMs,
    profile.awarenessMaxMultiplier,
    profile.gossipNodes,
    profile.gossipIntervalMs,
    profile.gossipToTheDeadMs,
  ]);
  expect(rows).toEqual([
    [10_000, 3, 4, 4, 6, 30_000, 500, 1_000, 8, 3, 200, 30_000],
    [30_000, 3, 4, 6, 6, 60_000, 3_000, 5_000, 8, 4, 500, 60_000],
    [1_000, 1, 2, 3, 6, 15_000, 200, 1_000, 8, 3, 100, 15_000],
  ]);
});

test('the TCP ping comes before the indirect pings, and a restart may take more than a second', () => {
  for (const profile of Object.values(gossipProfiles)) {
    expect(profile.tcpPingDelayMs).toBeLessThan(profile.probeTimeoutMs);
    expect(profile.restartGraceMs).toBeGreaterThan(1_000);
  }
});
