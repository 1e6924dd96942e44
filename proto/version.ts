/** Version of the program and of its Raft commands. */

/** The version of rollcall. It must equal the version in package.json, which a test checks. */
export const programVersion = '2.0.0-rc.1';

/**
 * The Consul version that rollcall reports, and whose API and gossip it implements. Tools check this version:
 * for example, Nomad places jobs with a service only on nodes with at least 1.8.0.
 */
export const consulVersion = '1.8.7';

/** The value that rollcall reports where Consul reports its Git revision. */
export const consulRevision = `rollcall-${programVersion}`;

/**
 * The highest command level that this program supports. The level is a version number for what the servers
 * store: a release that adds a Raft command, or a key of the definitions of `rollcall apply`, raises
 * `supported` by one and gives the new command or key that level. The cluster has a level too, and refuses
 * everything above it. The cluster's level rises when an upgrade is finalized, so until then servers can go
 * back to the previous release. See docs/internals/formats.md.
 *
 * `oldest` is the level of release 1.4. This program lacks the rules of lower levels, and refuses their data.
 */
export const commandLevels: { readonly oldest: number; readonly supported: number } = {
  oldest: 5,
  supported: 8,
};

/**
 * What to do with a data directory, snapshot or backup that has the format of a build before release 1.0.0.
 */
export const earlyFormatAdvice =
  'an early development version wrote it, and only that version can read it. To keep your definitions and keys, run that version with this data, and save them with `rollcall export > definitions.yaml` and `rollcall kv export > keys.json`. Then set up a new cluster with empty data directories, and run `rollcall apply definitions.yaml` and `rollcall kv import @keys.json`';

/** Returns the message that refuses data below `commandLevels.oldest`. `subject` names that data. */
export function oldDataText(subject: string): string {
  return `${subject} is too old for rollcall ${programVersion}, because it was written before the upgrade to 1.4 was finalized. Run the cluster with rollcall 1.4, and run \`rollcall operator finalize-upgrade\` and \`rollcall backup\`. Then restore that backup with ${programVersion}`;
}

/** Returns the message that refuses something new, such as a command, while an upgrade is not finalized. */
export function notFinalizedText(subject: string): string {
  return `${subject} is new in this version of rollcall, and the upgrade is not finalized: upgrade all servers, and then run \`rollcall operator finalize-upgrade\``;
}
