/** Membership and failure detection. */
import * as z from 'zod';
import { labelBytesMax } from '../../../proto/gossip/label.ts';
import { setting } from '../setting.ts';
import { gossipTimingSetting } from './gossip-timing.ts';
import { duration, text, toMs } from './value-types.ts';

export const gossipSettings = {
  reconnectTimeoutMs: setting({
    key: 'reconnect_timeout',
    description: 'How long a failed member stays in the member list before it is removed.',
    schema: duration(60_000, '1m'),
    default: '72h',
    convert: toMs,
    reload: 'restart',
  }),
  /** Whether the agent leaves the cluster on SIGTERM, so that other members do not report it as failed. */
  leaveOnTerminate: setting({
    key: 'leave_on_terminate',
    description:
      'On SIGTERM, the agent leaves the cluster gracefully. With false, stopping the agent counts as a failure of the host.',
    schema: z.boolean(),
    default: true,
    reload: 'live',
  }),
  /**
   * How long this agent may stay shut down before the servers report its node as missing, which is a critical
   * problem. Null for `never`.
   */
  missingAfterMs: setting({
    key: 'missing_after',
    description:
      'How long this host may stay down after a graceful shutdown. If it has not rejoined by then, it is reported as missing, which is a critical problem. With `never`, the host is never reported as missing.',
    schema: text((value) =>
      value === 'never' || duration(1_000, '1s').safeParse(value).success
        ? ''
        : 'must be a duration of at least 1s, such as 10m, or never',
    ),
    default: '10m',
    convert: (value) => (value === 'never' ? null : toMs(value)),
    reload: 'restart',
  }),
  /**
   * Preset of gossip timings: `lan` within a site, `wan` between sites, `local` for many agents on one host.
   */
  gossipProfile: setting({
    key: 'gossip_profile',
    description:
      'Preset for the timing of gossip: `lan` for one site, `wan` for slow links between sites, or `local` for agents on one machine. `gossip_lan` overrides single values.',
    schema: z.enum(['lan', 'wan', 'local']),
    default: 'lan',
    devDefault: 'local',
    reload: 'restart',
  }),
  gossipTiming: gossipTimingSetting,
  /**
   * Label of all gossip packets, or '' for none. Packets with another label are dropped, so that two clusters
   * cannot merge.
   */
  gossipLabel: setting({
    key: 'gossip_label',
    description: 'Label of all gossip packets. Members with different labels ignore each other.',
    schema: text((value) => {
      const { length } = Buffer.from(value, 'utf8');
      return length > labelBytesMax ? `takes ${length} bytes of at most ${labelBytesMax}` : '';
    }),
    default: '',
    reload: 'restart',
  }),
  gossipCrashDetection: setting({
    key: 'gossip_crash_detection',
    description: 'Treat a refused TCP connection to the gossip port as evidence that the agent has stopped.',
    schema: z.boolean(),
    default: true,
    reload: 'restart',
  }),
};
