/** Version of the program and of its Raft commands. */

/** The version of rollcall. It must equal the version in package.json, which a test checks. */
export const programVersion = '2.1.0';

/**
 * The Consul version that rollcall reports, and whose API and gossip it implements. Tools check this version:
 * for example, Nomad places jobs with a service only on nodes with at least 1.8.0.
 */
export const consulVersion = '1.8.7';

/** The value that rollcall reports where Consul reports its Git revision. */
export const consulRevision = `rollcall-${programVersion}`;

/**
 * The command level is a version number for what the servers store, and for the rules of their state machine.
 * A cluster stays at the `previous` level, that of the last release, until its upgrade is finalized. Until then
 * its servers can go back to that release. See docs/internals/formats.md.
 */
export const commandLevels: { readonly previous: number; readonly supported: number } = {
  previous: 8,
  supported: 9,
};

/**
 * What to do with a data directory, snapshot or backup that has the format of a build before the first release.
 */
export const earlyFormatAdvice =
  'an early development version wrote it, and only that version can read it. To keep your definitions and keys, run that version with this data, and save them with `rollcall export > definitions.yaml` and `rollcall kv export > keys.json`. Then set up a new cluster with empty data directories, and run `rollcall apply definitions.yaml` and `rollcall kv import @keys.json`';

/** Returns the message that refuses something new, such as a command, while an upgrade is not finalized. */
export function notFinalizedText(subject: string): string {
  return `${subject} is new in this version of rollcall, and the upgrade is not finalized: upgrade all servers, and then run \`rollcall operator finalize-upgrade\``;
}
