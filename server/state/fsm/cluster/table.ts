/**
 * The state machine's table for elections and banned servers. It also raises the command level, a version
 * number that determines which Raft commands the servers may use.
 */
import * as z from 'zod';
import type { ServerId } from '../../../../proto/raft/raft.ts';
import { boundedName, unixMs } from '../../../../proto/schema/bounded.ts';
import type { Change } from '../change.ts';
import { checkLevel } from '../command-level.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { count, defineTable } from '../table.ts';

export interface ClusterState {
  /** Newest term with a `leader.elected` event. */
  electedTerm: number;
  /**
   * The most recent periods of at least 5 s without a leader, oldest first, in Unix milliseconds. Agents may
   * report late that a node was down during such a period.
   */
  leaderless: ReadonlyArray<readonly [fromWallMs: number, untilWallMs: number]>;
  /** Servers that an operator removed; autopilot does not add them again. Oldest first. */
  readonly bannedServers: Set<ServerId>;
  /**
   * Since when all servers have supported a `level` above that of the cluster, without interruption;
   * otherwise null. The leader finalizes the upgrade a day after this time.
   */
  upgraded: { readonly level: number; readonly sinceClusterMs: number } | null;
  /**
   * Raft index of the last entry that changed the set of voters; 0 while the cluster has its first voters.
   */
  votersIndex: number;
}

const leaderElectedBody = z.object({
  node: boundedName,
  nodeId: boundedName,
  term: count,
  /**
   * Earliest time at which the period without a leader can have begun, in Unix milliseconds on the new
   * leader's clock.
   */
  leaderlessSinceWallMs: unixMs.optional(),
});
const banBody = z.object({ id: boundedName, banned: z.boolean() });
const levelSupportedBody = z.object({ level: count });
const levelRaiseBody = z.object({ level: count });

export const clusterTable = defineTable({
  name: 'cluster',
  empty: (): ClusterState => ({
    electedTerm: 0,
    leaderless: [],
    bannedServers: new Set(),
    upgraded: null,
    votersIndex: 0,
  }),
  records: {
    electedTerm: {
      schema: count,
      save: ({ electedTerm }) => (electedTerm === 0 ? [] : [electedTerm]),
      load(state, term) {
        state.electedTerm = term;
      },
    },
    leaderless: {
      schema: z.tuple([z.number(), z.number()]).readonly(),
      save: ({ leaderless }) => leaderless,
      load(state, period) {
        state.leaderless = [...state.leaderless, period];
      },
    },
    votersIndex: {
      schema: count,
      save: ({ votersIndex }) => (votersIndex === 0 ? [] : [votersIndex]),
      load(state, index) {
        state.votersIndex = index;
      },
    },
    banned: {
      schema: z.string(),
      save: ({ bannedServers }) => bannedServers,
      load: ({ bannedServers }, id) => bannedServers.add(id),
    },
    upgraded: {
      schema: z.object({ level: count, sinceClusterMs: z.number() }),
      save: ({ upgraded }) => (upgraded === null ? [] : [upgraded]),
      load(state, row) {
        state.upgraded = row;
      },
    },
  },
  restore: null,
  // The periods are compared with times on the new clock, such as those that agents report for their
  // absences.
  onClockStep(state, { stepOf }) {
    state.leaderless = state.leaderless.map(([from, until]) => [from + stepOf(from), until + stepOf(until)]);
  },
  commands: {
    'leader.elected': { schema: leaderElectedBody, apply: applyLeaderElected },
    'server.ban': { schema: banBody, apply: applyBan },
    'level.supported': { schema: levelSupportedBody, apply: applyLevelSupported },
    'level.raise': { schema: levelRaiseBody, apply: applyLevelRaise },
  },
});

/**
 * Minimum length of a period without a leader for it to be recorded. An ordinary election takes less time.
 */
const leaderlessMsMin = 5_000;
const leaderlessMax = 16;

/** Emits the `leader.elected` event, only once per term even if the leader proposes the command twice. */
function applyLeaderElected(
  change: Change<ClusterState>,
  body: z.infer<typeof leaderElectedBody>,
): ApplyResult {
  if (body.term <= change.state.electedTerm) return unchanged;
  change.state.electedTerm = body.term;
  const life = change.catalog.node(body.node)?.life ?? 0;
  const { leaderlessSinceWallMs: since } = body;
  change.emit({
    Kind: 'leader.elected',
    Node: body.node,
    Cause: 'raft',
    Life: life,
    Evidence: {
      NodeId: body.nodeId,
      Term: body.term,
      ...(since !== undefined && { LeaderlessSince: new Date(since).toISOString() }),
    },
  });
  const { state } = change;
  const { wallMs } = state.events;
  if (since !== undefined && wallMs - since >= leaderlessMsMin)
    state.leaderless = [...state.leaderless, [since, wallMs] as const].slice(-leaderlessMax);
  return {};
}

/**
 * Maximum number of banned servers. Beyond that the oldest ban is deleted, and autopilot would add that
 * server again if it were still running.
 */
const bannedMax = 1_000;

function applyBan({ state }: Change<ClusterState>, { id, banned }: z.infer<typeof banBody>): ApplyResult {
  state.bannedServers.delete(id);
  if (banned) state.bannedServers.add(id);
  const [oldest] = state.bannedServers;
  if (state.bannedServers.size > bannedMax && oldest !== undefined) state.bannedServers.delete(oldest);
  return {};
}

/**
 * Records the command level that all servers support now. A level above that of the cluster starts the wait
 * for the automatic finalization of the upgrade, and any other level ends it.
 */
function applyLevelSupported(
  { state }: Change<ClusterState>,
  { level }: z.infer<typeof levelSupportedBody>,
): ApplyResult {
  if (level === state.upgraded?.level) return unchanged;
  state.upgraded = level > state.level ? { level, sinceClusterMs: state.clusterMs } : null;
  return {};
}

/**
 * Finalizes an upgrade: raises the cluster's command level, the version number that determines which Raft
 * commands may be used.
 */
function applyLevelRaise(
  change: Change<ClusterState>,
  { level }: z.infer<typeof levelRaiseBody>,
): ApplyResult {
  checkLevel(level, `Raft log entry ${change.index}`);
  change.raisedLevel = level;
  change.state.upgraded = null;
  return {};
}
