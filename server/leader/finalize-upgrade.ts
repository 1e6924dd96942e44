/**
 * Finalizes an upgrade by raising the cluster's command level (see `proto/version.ts`). Until then the
 * servers write nothing that the previous release cannot read, so they can go back to it. Afterwards they
 * cannot, because the level never falls.
 *
 * An upgrade is finalized when an operator asks for it, or when all servers have run the new version for a
 * day. "All servers" are all voters and learners of the Raft configuration, even failed ones, which may
 * return with the old version.
 */

import { ExpectedError, isExpected } from '../../proto/errors.ts';
import type { Membership, ServerId } from '../../proto/raft/raft.ts';
import { retryUntilDone } from '../../proto/runtime/tasks/tasks.ts';
import { commandLevels, programVersion } from '../../proto/version.ts';
import type { State } from '../state/fsm/state.ts';
import { oldClusterText } from '../state/upgrade/old-levels.ts';
import type { LeaderContext } from './context.ts';

/** How long all servers must have run the new version before the upgrade is finalized automatically. */
const waitMs = 24 * 60 * 60 * 1000;
const intervalMs = 2_000;
/** It is long, because a single answer that comes too late starts the wait of a day again. */
const callTimeoutMs = 5_000;

/**
 * What a server runs. `level` is the highest command level that it supports, or 0 if the server does not
 * respond.
 */
interface ServerVersion {
  readonly id: ServerId;
  readonly level: number;
  readonly version: string;
}

/** Returns the milliseconds until the automatic finalization, or null unless all servers are upgraded. */
export function msUntilFinalized({ upgraded }: Readonly<State>, clusterMs: number): number | null {
  return upgraded === null ? null : Math.max(0, upgraded.sinceClusterMs + waitMs - clusterMs);
}

/**
 * The leader's task that finalizes an upgrade after a day. The start of that day is replicated, so a new
 * leader continues the wait. A leader that has gone back to the old version ends it.
 */
export function finalizeAfterWait(leader: LeaderContext, signal: AbortSignal): Promise<void> {
  const { clock, logger, state, propose } = leader;
  return retryUntilDone({ clock, signal, intervalMs, firstMs: 0 }, async () => {
    if (state().level >= leader.commandLevel && state().upgraded === null) return true;
    const servers = await askServers(leader);
    if (signal.aborted) return true;
    const level = Math.max(state().level, lowestLevel(servers));
    if (level !== (state().upgraded?.level ?? state().level)) {
      await propose({ kind: 'level.supported', level });
      logger.info(
        level > state().level
          ? 'all servers are upgraded: the upgrade will be finalized in 24 hours, or by `rollcall operator finalize-upgrade`'
          : `the wait for the finalization of the upgrade will start again: ${obstacles(leader, servers)}`,
      );
    } else if (msUntilFinalized(state(), leader.clusterMs()) === 0) await raise(leader, level);
    return false;
  });
}

/**
 * Finalizes the upgrade at once. Resolves with false if there is nothing to finalize. Rejects with
 * BAD_REQUEST, which names the servers, if one is old or does not respond.
 */
export async function finalizeNow(leader: LeaderContext): Promise<boolean> {
  const servers = await askServers(leader);
  const { level } = leader.state();
  if (lowestLevel(servers) > level) {
    await raise(leader, lowestLevel(servers));
    return true;
  }
  if (servers.every((server) => server.level <= level)) return false;
  throw new ExpectedError(
    'BAD_REQUEST',
    `the upgrade cannot be finalized yet: ${obstacles(leader, servers)}. Upgrade and start all servers. Remove a server that is gone for good with \`rollcall force-leave NODE\`.`,
  );
}

/**
 * Migrates data from before the previous release, for which the leader's tasks have no rules. Resolves with
 * true if they may start. It does not wait for servers that are down: those learn of it when they return.
 */
export async function migrateOldData(leader: LeaderContext, signal: AbortSignal): Promise<boolean> {
  const { clock, logger, state, propose } = leader;
  const isMigrated = () => state().level >= commandLevels.previous;
  await retryUntilDone({ clock, signal, intervalMs, firstMs: 0 }, async () => {
    const old = (await askServers(leader)).find(({ level }) => level > 0 && level < leader.commandLevel);
    if (old !== undefined) leader.halt(oldClusterError(state(), old));
    else if (!signal.aborted) await propose({ kind: 'level.raise', level: commandLevels.previous });
    return true;
  });
  if (isMigrated()) logger.info('migrated the data of an earlier release, which can no longer open it');
  return isMigrated();
}

/** Stops a follower whose leader runs an earlier version, in a cluster below the previous command level. */
export function refuseOldLeader(
  server: LeaderContext,
  leaderId: () => ServerId | null,
  signal: AbortSignal,
): Promise<void> {
  const { clock, state } = server;
  return retryUntilDone({ clock, signal, intervalMs: 200 }, async () => {
    if (state().level >= commandLevels.previous) return true;
    const id = leaderId();
    if (id === null || id === server.id) return false;
    const { level = 0, term } = await server.rpc(id).call('status', {}, { timeoutMs: callTimeoutMs });
    // Before it has logged its election, a leader may still be applying the entries of its predecessors.
    if (level >= commandLevels.previous || term !== state().electedTerm) return false;
    const leader = await askServer(server, id);
    if (leader.level === 0 || leader.level >= server.commandLevel || signal.aborted) return false;
    server.halt(oldClusterError(state(), leader));
    return true;
  });
}

function oldClusterError({ catalog }: Readonly<State>, { id, version }: ServerVersion): ExpectedError {
  return new ExpectedError('VERSION_TOO_OLD', oldClusterText(catalog.nodeById(id)?.name ?? id, version));
}

async function raise(leader: LeaderContext, level: number): Promise<void> {
  await leader.propose({ kind: 'level.raise', level });
  leader.logger.info('the upgrade is finalized: servers can no longer go back to the previous version');
}

function lowestLevel(servers: readonly ServerVersion[]): number {
  return Math.min(...servers.map(({ level }) => level));
}

/**
 * Names the servers that keep the cluster at its level, as in `s2 runs rollcall VERSION, s3 does not respond`.
 */
function obstacles({ state }: LeaderContext, servers: readonly ServerVersion[]): string {
  return servers
    .filter(({ level }) => level <= state().level)
    .map(({ id, level, version }) => {
      const name = state().catalog.nodeById(id)?.name ?? id;
      return level === 0 ? `${name} does not respond` : `${name} runs rollcall ${version}`;
    })
    .sort()
    .join(', ');
}

/**
 * Asks all servers what they run. Rejects with BUSY if a server was added meanwhile, because it has not been
 * asked.
 */
async function askServers(leader: LeaderContext): Promise<ServerVersion[]> {
  const asked = serversOf(leader.membership());
  const servers = await Promise.all(asked.map((id) => askServer(leader, id)));
  if (serversOf(leader.membership()).every((id) => asked.includes(id))) return servers;
  throw new ExpectedError('BUSY', 'a server is just joining: try again');
}

function serversOf({ voters, outgoing, learners }: Membership): ServerId[] {
  return [...new Set([...voters, ...(outgoing ?? []), ...learners])];
}

async function askServer(leader: LeaderContext, id: ServerId): Promise<ServerVersion> {
  if (id === leader.id) return { id, level: leader.commandLevel, version: programVersion };
  try {
    const status = await leader.rpc(id).call('bootstrap.status', {}, { timeoutMs: callTimeoutMs });
    return { id, level: status.level, version: status.version };
  } catch (error) {
    if (!isExpected(error)) throw error;
    return { id, level: 0, version: '' };
  }
}
