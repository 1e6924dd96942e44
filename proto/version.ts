/** Version of the program and of its Raft commands. */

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
 * gives the command that `level`. The leader writes such a command only when every server supports its level, so that no server
 * stops at an unknown command during a rolling upgrade.
 */
export const commandLevels: { readonly supported: number } = { supported: 1 };
