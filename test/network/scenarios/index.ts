/** All scenarios by name. docs/reference/failure-modes.md has their results. */
import type { Scenario } from '../scenario.ts';
import { filteredPackets } from './filtered-packets.ts';
import { ownFailures } from './own-failures.ts';
import { partitions } from './partitions.ts';
import { slowness } from './slowness.ts';
import { stoppedHosts } from './stopped-hosts.ts';

export const scenarios: Readonly<Record<string, Scenario>> = {
  ...ownFailures,
  ...partitions,
  ...filteredPackets,
  ...stoppedHosts,
  ...slowness,
};

/** Consul 1.8.7 has no transfer of leadership, notifications or journal. */
export const onlyRollcall = [
  'stale-leader',
  'leader-without-receiver',
  'receiver-unreachable',
  'all-receivers-unreachable',
  'damaged-state-file',
];
