/** Version of the program and of its Raft commands. */
import type { CommandKind } from './schema/command.ts';

/** Same as in package.json; a test checks it. */
export const programVersion = '0.1.0';

/**
 * The version of Consul whose API and gossip this program has. Tools compare it: Nomad starts jobs with a service only where it is at
 * least 1.8.0.
 */
export const consulVersion = '1.8.7';

/** In the place of Consul's revision. */
export const consulRevision = `rollcall-${programVersion}`;

/**
 * Commands of the Raft log that this program can apply. A release that adds a command kind raises `supported` by one and
 * enters the kind in `needed`. The leader writes such a command only when every server supports its level, so that no server
 * stops at an unknown command during a rolling upgrade.
 */
export const commandLevels: {
  readonly supported: number;
  /** The level that added each command kind. A kind without a line is a compile error. */
  readonly needed: Readonly<Record<CommandKind, number>>;
} = {
  supported: 3,
  needed: {
    'node.alive': 1,
    'node.failed': 1,
    'node.left': 1,
    'node.reap': 1,
    'node.evidence': 1,
    'node.absence': 1,
    journal: 1,
    sync: 1,
    'catalog.register': 1,
    'catalog.deregister': 1,
    'leader.elected': 1,
    'events.trim': 1,
    'events.skip': 1,
    'server.ban': 1,
    'autopilot.configure': 1,
    'level.raise': 1,
    'cursor.put': 1,
    'cursor.remove': 1,
    'restore.begin': 1,
    'restore.piece': 1,
    'restore.finish': 1,
    'outage.begin': 2,
    'outage.end': 2,
    'silence.put': 2,
    'silence.remove': 2,
    'notify.acknowledge': 2,
    'notify.linkKey': 2,
    'notify.save': 2,
    'acl.token.put': 2,
    'acl.token.delete': 2,
    'acl.policy.put': 2,
    'acl.policy.delete': 2,
    'acl.bootstrap': 2,
    'acl.token.store': 3,
  },
};
