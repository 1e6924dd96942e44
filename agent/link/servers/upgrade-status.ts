/**
 * Finds mixed versions and an upgrade that is not finalized, for `rollcall doctor` and `rollcall members`.
 */

import { compareVersions, validate } from 'compare-versions';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import { type Result, warning } from '../../../proto/schema/doctor-finding.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import type { Member } from '../../gossip/core/membership.ts';

/** It is short, because `rollcall members` must also be quick while no server responds. */
const timeoutMs = 1_000;
const pageRows = 1_000;

export interface UpgradeStatus {
  /** False if a server runs a version with new commands that the cluster does not use yet. */
  readonly Finalized: boolean;
  /** Milliseconds until the automatic finalization. Missing unless all servers are upgraded and respond. */
  readonly FinalizesInMs?: number;
}

export interface HostVersion {
  readonly name: string;
  readonly state: string;
  /** The version of rollcall; null for a member that runs another program. */
  readonly version: string | null;
}

/**
 * Compares the cluster's command level with the levels that the servers announce. Rejects if no server
 * responds.
 */
export async function upgradeStatus(rpc: Rpc, members: readonly Member[]): Promise<UpgradeStatus> {
  const { level, finalizesInMs } = await rpc.call('status', {}, { timeoutMs });
  if (finalizesInMs !== undefined) return { Finalized: false, FinalizesInMs: finalizesInMs };
  const isNewer = ({ state, tags }: Member) =>
    state !== 'left' && Number(tags.rc_level) > (level ?? Infinity);
  return { Finalized: !members.some(isNewer) };
}

/**
 * Returns the versions of the remote hosts that the agent's token may read. Rejects if no server responds.
 */
export async function remoteVersions(rpc: Rpc): Promise<HostVersion[]> {
  const hosts: HostVersion[] = [];
  for (let offset = 0; hosts.length === offset; offset += pageRows) {
    const query = `remote&limit=${pageRows}&offset=${offset}`;
    const { Rows } = await rpc.call('GET /v1/lists/nodes', { param: '', query }, { timeoutMs });
    for (const { Name, State, Remote } of Rows)
      if (Remote !== undefined) hosts.push({ name: Name, state: State, version: Remote.Version || null });
  }
  return hosts;
}

/**
 * Returns a warning for mixed versions, and one for an upgrade that is not finalized. `upgrade` is null if
 * unknown.
 */
export function versionWarnings(members: readonly HostVersion[], upgrade: UpgradeStatus | null): Result[] {
  const warnings: Result[] = [];
  const versions = namesByVersion(members);
  if (versions.length > 1) {
    const list = versions.map(([version, names]) => `${version} on ${joinNames(names.sort())}`).join('; ');
    warnings.push(
      warning(`The hosts run different versions of rollcall: ${list}.`, 'Upgrade the older ones.'),
    );
  }
  if (upgrade?.Finalized === false) {
    const message = 'The upgrade is not finalized: servers can still go back, and new features are refused.';
    const advice =
      upgrade.FinalizesInMs === undefined
        ? 'When all servers are upgraded and running, run `rollcall operator finalize-upgrade`, or wait 24 hours.'
        : `It will be finalized in ${durationText(upgrade.FinalizesInMs)}, or at once by \`rollcall operator finalize-upgrade\`.`;
    warnings.push(warning(message, advice));
  }
  return warnings;
}

/** Groups the members that have not left by their version, oldest version first. */
function namesByVersion(members: readonly HostVersion[]): Array<[version: string, names: string[]]> {
  const byVersion = new Map<string, string[]>();
  for (const { name, state, version } of members) {
    // A host can announce any text as its version, and only a valid one can be compared.
    if (version === null || !validate(version) || state === 'left') continue;
    byVersion.getOrInsert(version, []).push(name);
  }
  return [...byVersion].sort(([a], [b]) => compareVersions(a, b));
}
