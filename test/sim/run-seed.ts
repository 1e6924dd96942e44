/** Runs one seed of any of the simulations and describes the result as text, for `run.ts` and its workers. */

import { repeatCommand, runGossipSeed } from './gossip/run-gossip.ts';
import { repeatLiarRun, runLiarSeed } from './liar/run-liar.ts';
import { type LocksRunResult, repeatLocksRun, runLocksSeed } from './locks/run-locks.ts';
import { repeatLongRun, runLongSeed } from './long/run-long.ts';
import { repeatNotifyRun, runNotifySeed } from './notify/run-notify.ts';
import { repeatPairRun, runPairSeed } from './pairs/run-pair.ts';
import { repeatRaftRun, runRaftSeed } from './raft/run-raft.ts';
import { repeatRemoteRun, runRemoteSeed } from './remote/run-remote.ts';
import { repeatSystemRun, runSystemSeed, type SystemRunOptions } from './system/run-system.ts';
import { runTargetsSeed } from './system/run-targets.ts';

export interface SeedOptions {
  readonly gossip: boolean;
  readonly notify: boolean;
  readonly pairs?: boolean;
  /** Plays a long history of so many days. */
  readonly days?: number;
  readonly locks?: boolean;
  readonly liar?: boolean;
  /** Simulates remote agents. With `liar`: the liar is a remote agent. */
  readonly remote?: boolean;
  readonly nodes: number;
  readonly minutes: number;
  /** Raft only; see `RaftRunOptions`. */
  readonly agents?: number;
  readonly transitionsPerSecond?: number;
  readonly subscribers?: number;
  /** Simulates the whole system, with the checkers for hosts and notifications. */
  readonly system?: Pick<SystemRunOptions, 'nodes' | 'faults'>;
  /** With `system`: checks the targets instead. */
  readonly targets?: boolean;
}

export interface SeedResult {
  readonly seed: string;
  /** Violated rules; empty when the run passed. */
  readonly failures: readonly string[];
  /** What happened, in order. */
  readonly timeline: readonly string[];
  /** One line. */
  readonly summary: string;
  /** The command that repeats the run. */
  readonly repeat: string;
}

export async function runSeed(seed: string, options: SeedOptions): Promise<SeedResult> {
  if (options.days)
    return withCounts(seed, await runLongSeed(seed, options.days), repeatLongRun(seed, options.days));
  if (options.pairs) return withCounts(seed, await runPairSeed(seed), repeatPairRun(seed));
  const run = { seed, minutes: options.minutes };
  if (options.notify) return withCounts(seed, await runNotifySeed(run), repeatNotifyRun(run));
  if (options.locks) return withCounts(seed, await runLocksSeed(run), repeatLocksRun(run));
  const lies = { ...run, isRemote: options.remote === true };
  if (options.liar) return withCounts(seed, await runLiarSeed(lies), repeatLiarRun(lies));
  if (options.remote) return withCounts(seed, await runRemoteSeed(run), repeatRemoteRun(run));
  if (options.targets) return await runTargets(seed, options);
  if (options.system !== undefined) return await runSystem(seed, options);
  return options.gossip ? runGossip(seed, options) : await runRaft(seed, options);
}

function runGossip(seed: string, { nodes, minutes }: SeedOptions): SeedResult {
  const options = { seed, nodes, minutes };
  const { failures, faultLog, packets, traceHash } = runGossipSeed(options);
  const summary = `${nodes} members, ${faultLog.length} faults, ${packets} packets, trace ${traceHash}`;
  return { seed, failures, timeline: faultLog, summary, repeat: repeatCommand(options) };
}

function withCounts(
  seed: string,
  { violations, timeline, counts }: LocksRunResult,
  repeat: string,
): SeedResult {
  return {
    seed,
    failures: violations.map(({ rule, text }) => `${rule}: ${text}`),
    timeline,
    summary: Object.entries(counts)
      .map(([kind, count]) => `${count} ${kind}`)
      .join(', '),
    repeat,
  };
}

async function runSystem(seed: string, { minutes, agents, system }: SeedOptions): Promise<SeedResult> {
  const options = { seed, minutes, ...system, ...(agents !== undefined && { agents }) };
  const { violations, timeline, counts, traceHash } = await runSystemSeed(options);
  return {
    seed,
    failures: violations.map(({ rule, text }) => `${rule}: ${text}`),
    timeline,
    summary:
      `${counts.servers} servers, ${counts.agents} agents, ${counts.rounds} rounds of faults, ` +
      `converged within ${counts.slowestMs / 1_000} s, ${counts.events} events, ${counts.notifications} notifications, trace ${traceHash}`,
    repeat: repeatSystemRun(options),
  };
}

async function runTargets(seed: string, { minutes, agents, system }: SeedOptions): Promise<SeedResult> {
  const options = { seed, minutes, ...system, ...(agents !== undefined && { agents }) };
  const { violations, timeline, counts } = await runTargetsSeed(options);
  const summary = `${counts.changes} changes of targets, ${counts.compared} comparisons with the devices`;
  return { seed, failures: violations, timeline, summary, repeat: `${repeatSystemRun(options)} --targets` };
}

async function runRaft(seed: string, { gossip: _, notify: __, ...rest }: SeedOptions): Promise<SeedResult> {
  const options = { seed, ...rest };
  const { violations, timeline, counts, traceHash, configuration } = await runRaftSeed(options);
  const { operations, transitions, faults, faultClasses, elections, events } = counts;
  return {
    seed,
    failures: violations.map(({ rule, text }) => `${rule}: ${text}`),
    timeline: [`random configuration: ${JSON.stringify(configuration)}`, ...timeline],
    summary:
      `${rest.nodes} servers, ${operations} operations, ${transitions} transitions, ` +
      `${faults} faults of ${faultClasses} kinds, ${elections} elections, ${events} events, trace ${traceHash}`,
    repeat: repeatRaftRun(options),
  };
}
