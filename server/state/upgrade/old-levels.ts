/**
 * Which data this version can open, and what it tells those who have older data or an older cluster.
 *
 * A data directory at level 5, 6 or 7 is applied with its own rules, and the first leader raises the level to 8
 * before it starts any task. A server exits with code 78 if it meets a running server of such a release, or
 * if its newest snapshot, or without one its log, begins below level 5. A new server that is sent such
 * entries exits before it applies one. A snapshot or backup below level 5 is refused, but the Raft entries
 * with which 1.4 has restored one into a cluster at level 5 are still applied. A snapshot at level 5 can hold
 * rows of releases 1.0 to 1.3, as `test/fixtures/releases/1.4.0-from-1.3/` does.
 */
import { programVersion } from '../../../proto/version.ts';

/** This program lacks the rules of the levels before release 1.4. */
export function isTooOld(level: number): boolean {
  return level < 5;
}

/**
 * Returns the command level before the first entry of the log. An identity has none if the cluster began with
 * release 1.0, or with the snapshot of a restore.
 */
export function firstLevelOf(identity: { readonly level?: number | undefined }): number {
  return identity.level ?? 1;
}

/** Returns the message that refuses data for which `isTooOld` holds. `subject` names that data. */
export function oldDataText(subject: string): string {
  return `${subject} is too old for rollcall ${programVersion}, because it was written before the upgrade to 1.4 was finalized. Run the cluster with rollcall 1.4, and run \`rollcall operator finalize-upgrade\` and \`rollcall backup\`. Then restore that backup with ${programVersion}`;
}

/** Returns why this server cannot run beside `server`, in a cluster below the previous command level. */
export function oldClusterText(server: string, version: string): string {
  return `rollcall ${programVersion} cannot run beside ${server}, which runs ${version}, because the cluster has not finalized an upgrade to 2.0. No data is lost. Install ${version} on this server again. Then upgrade the cluster one release at a time up to 2.0, and run \`rollcall operator finalize-upgrade\` after each. Or stop all servers, install ${programVersion} on each, and start them: they then migrate their data.`;
}
