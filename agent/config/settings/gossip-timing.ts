/**
 * Consul's `gossip_lan` block. Each key overrides one timing value of the preset that `gossip_profile`
 * selects.
 */
import * as z from 'zod';
import { formatDuration } from '../../../proto/time/duration.ts';
import { type GossipConfig, type GossipProfileName, gossipProfiles } from '../../gossip/core/config.ts';
import type { Problems } from '../problems.ts';
import { setting } from '../setting.ts';
import { placeOfValue, plainAt, type SourceObject, valueAt } from '../sources/source-tree.ts';
import { duration, integer, toMs } from './value-types.ts';

const block = 'gossip_lan';

const durations = {
  gossip_interval: 'gossipIntervalMs',
  probe_interval: 'probeIntervalMs',
  probe_timeout: 'probeTimeoutMs',
} as const;
const names = {
  ...durations,
  gossip_nodes: 'gossipNodes',
  suspicion_mult: 'suspicionMultiplier',
  retransmit_mult: 'retransmitMultiplier',
} as const satisfies Readonly<Record<string, keyof GossipConfig>>;

export type GossipTiming = Partial<Pick<GossipConfig, (typeof names)[keyof typeof names]>>;

export const gossipTimingSetting = setting({
  key: 'gossip_lan',
  description:
    'The timing of gossip. Each key overrides one value of the preset that `gossip_profile` selects. Use the same values on all members.',
  schema: z
    .strictObject({
      gossip_nodes: integer(1, 32).describe('Number of members that each gossip message is sent to.'),
      gossip_interval: duration(10, '10ms').describe('Time between gossip messages.'),
      probe_interval: duration(100, '100ms').describe(
        'Time between two probes, in each of which the agent pings one other member.',
      ),
      probe_timeout: duration(10, '10ms').describe(
        'How long the agent waits for the answer to a ping before it asks other members to try. It must be shorter than `probe_interval`.',
      ),
      suspicion_mult: integer(1, 32).describe(
        'Factor for the time that a suspected member has to show that it is alive. A higher value causes fewer false failures, but detects real failures later.',
      ),
      retransmit_mult: integer(1, 32).describe(
        'Factor for how often each member passes on a gossip message. With a higher value, a message is more likely to reach every member, but causes more traffic.',
      ),
    })
    .partial(),
  convert: (_, { tree }) => gossipTiming(tree),
  reload: 'restart',
});

/** Returns the timing values that `gossip_lan` overrides. The tree must already be validated. */
export function gossipTiming(tree: SourceObject): GossipTiming {
  return Object.fromEntries(
    Object.entries(names).flatMap(([key, name]) => {
      const value = plainAt(tree, [block, key]);
      return value === undefined ? [] : [[name, toNumber(value)]];
    }),
  );
}

/**
 * Returns the value that a gossip profile has for a `gossip_lan` key, formatted as in a file. Returns
 * undefined for an unknown key.
 */
export function timingOfProfile(profile: GossipProfileName, key: string): string | number | undefined {
  if (!Object.hasOwn(names, key)) return undefined;
  const name = names[key as keyof typeof names];
  const value = gossipProfiles[profile][name];
  return Object.hasOwn(durations, key) ? formatDuration(value) : value;
}

/**
 * Reports an error unless the probe timeout is shorter than the probe interval. Indirect pings are sent after
 * the timeout, and need the rest of the interval.
 */
export function checkGossipTiming(tree: SourceObject, problems: Problems): void {
  const profile = plainAt(tree, ['gossip_profile']) as GossipProfileName;
  const { probeIntervalMs, probeTimeoutMs } = { ...gossipProfiles[profile], ...gossipTiming(tree) };
  if (probeTimeoutMs < probeIntervalMs) return;
  const key = valueAt(tree, [block, 'probe_timeout']) === undefined ? 'probe_interval' : 'probe_timeout';
  problems.error(
    placeOfValue(tree, [block, key]),
    [block, key],
    `must be shorter than the probe interval: the timeout is ${probeTimeoutMs} ms, the interval ${probeIntervalMs} ms`,
  );
}

function toNumber(value: unknown): number {
  return typeof value === 'number' ? value : toMs(String(value));
}
