/**
 * The simulations whose seeds the tests run. `npm test` runs seed 1 of some, and CI other seeds of all.
 */
import { expect } from 'vitest';
import { repeatCommand, runGossipSeed } from './gossip/run-gossip.ts';
import { repeatLiarRun, runLiarSeed } from './liar/run-liar.ts';
import { repeatLocksRun, runLocksSeed } from './locks/run-locks.ts';
import { repeatLongRun, runLongSeed } from './long/run-long.ts';
import { repeatNotifyRun, runNotifySeed } from './notify/run-notify.ts';
import { type RaftRunOptions, repeatRaftRun, runRaftSeed } from './raft/run-raft.ts';
import { repeatRemoteRun, runRemoteSeed } from './remote/run-remote.ts';
import { hostFaultKinds } from './system/faults.ts';
import { repeatSystemRun, runSystemSeed, type SystemRunOptions } from './system/run-system.ts';
import { runTargetsSeed } from './system/run-targets.ts';

export interface Simulation {
  readonly name: string;
  /** Set if `npm test` runs seed 1. */
  readonly isQuick?: true;
  /** CI runs these seeds, and further ones until all `cases` have occurred. Default: seed 2. */
  readonly seeds?: readonly number[];
  /**
   * What must happen in at least one seed. A simulation in which nothing happens would violate no rule
   * either.
   */
  readonly cases?: readonly string[];
  /** Rejects if the seed violates a rule. Resolves with the cases that have occurred. */
  run(seed: number): Promise<readonly string[]>;
}

export const simulations: readonly Simulation[] = [
  { name: 'Raft with frequent elections', isQuick: true, run: raft({ minutes: 0.2 }) },
  { name: 'Raft with a minute of faults', run: raft({ minutes: 1 }) },
  {
    // Each change in the journal of an agent must be in the event log once and in order, and every subscriber
    // must receive it.
    name: 'Raft with ten subscribers and many small appends',
    async run(seed) {
      const options = {
        seed,
        nodes: 3,
        minutes: 0.25,
        earlyBatch: 1,
        agents: 5,
        transitionsPerSecond: 20,
        subscribers: 10,
      };
      const { violations, counts } = await runRaftSeed(options);
      expectNone(violations, repeatRaftRun(options));
      expect(counts.transitions).toBeGreaterThan(100);
      return [];
    },
  },
  {
    name: 'gossip of fifty members',
    async run(seed) {
      const options = { seed, nodes: 50, minutes: 1.75 };
      expectNone(runGossipSeed(options).failures, repeatCommand(options));
      return [];
    },
  },
  { name: 'the system with all kinds of faults', run: system({ minutes: 3 }) },
  {
    name: 'the system with faults of hosts',
    isQuick: true,
    run: system({ minutes: 0.5, faults: hostFaultKinds }),
  },
  {
    name: 'targets',
    async run(seed) {
      const { violations, counts } = await runTargetsSeed({ seed, minutes: 3 });
      expectNone(violations, `npm run sim -- --targets --seed ${seed} --minutes 3`);
      expect(counts.compared).toBeGreaterThan(0);
      return [];
    },
  },
  {
    name: 'a lying host',
    async run(seed) {
      const options = { seed, minutes: 1 };
      expectNone((await runLiarSeed(options)).violations, repeatLiarRun(options));
      return [];
    },
  },
  {
    name: 'a lying remote host',
    async run(seed) {
      const options = { seed, minutes: 1, isRemote: true };
      expectNone((await runLiarSeed(options)).violations, repeatLiarRun(options));
      return [];
    },
  },
  {
    name: 'remote agents and sites',
    cases: ['failed hosts', 'failed sites'],
    async run(seed) {
      const options = { seed, minutes: 1 };
      const { violations, counts } = await runRemoteSeed(options);
      expectNone(violations, repeatRemoteRun(options));
      return Object.keys(counts).filter((what) => counts[what]! > 0);
    },
  },
  {
    name: 'keys and locks',
    cases: [
      'unknown outcomes',
      'refused transactions',
      'read-only transactions',
      'woken queries',
      'locks refused in the lock delay',
      'locks ended by expiry',
      'locks ended by a check',
    ],
    async run(seed) {
      const options = { seed, minutes: 0.5 };
      const { violations, counts } = await runLocksSeed(options);
      expectNone(violations, repeatLocksRun(options));
      return Object.keys(counts);
    },
  },
  {
    name: 'delivery of notifications',
    cases: ['kill', 'partition', 'quorum loss', 'restore', 'outage', 'flapping'],
    async run(seed) {
      const options = { seed, minutes: 1 };
      const { violations, counts } = await runNotifySeed(options);
      expectNone(violations, repeatNotifyRun(options));
      return Object.keys(counts);
    },
  },
  {
    name: 'long histories',
    isQuick: true,
    // Few histories have a group that recovers in part. That of seed 20 has one.
    seeds: [2, 20],
    cases: ['firing', 'repeat', 'acknowledged', 'flapping', 'steady', 'partly_resolved', 'resolved'],
    async run(seed) {
      const days = seed === 1 ? 3 : 10;
      const { violations, counts } = await runLongSeed(seed, days);
      expectNone(violations, repeatLongRun(seed, days));
      return Object.keys(counts);
    },
  },
];

function raft(settings: Omit<RaftRunOptions, 'seed' | 'nodes'>): Simulation['run'] {
  return async (seed) => {
    const options = { seed, nodes: 5, ...settings };
    expectNone((await runRaftSeed(options)).violations, repeatRaftRun(options));
    return [];
  };
}

function system(settings: Omit<SystemRunOptions, 'seed'>): Simulation['run'] {
  return async (seed) => {
    const options = { seed, ...settings };
    expectNone((await runSystemSeed(options)).violations, repeatSystemRun(options));
    return [];
  };
}

function expectNone(violations: readonly unknown[], command: string): void {
  expect(violations, `repeat with: ${command}`).toEqual([]);
}
