/**
 * Programs with an active instance and a standby, each with its own client agent, beside three servers. A
 * client writes all the time. After each failure, no confirmed write may be missing, and the two instances
 * must never have been active together.
 */
import { constants, setPriority } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest';
import { until } from '../../e2e/agents.ts';
import { describeWithPeers } from '../../peers.ts';
import { Cluster } from '../programs/cluster.ts';
import { ConsulLock, commandLock } from '../programs/consul-lock.ts';
import type { Instance } from '../programs/instance.ts';
import { Patroni, patroniLock } from '../programs/patroni.ts';
import { Vault, vaultLock } from '../programs/vault.ts';
import { report, seconds } from './report.ts';
import { Writer } from './writer.ts';

interface Program {
  readonly name: string;
  readonly command: string;
  readonly lock: string;
  /** The query for the service of the active instance. */
  readonly service?: string;
  /** Default: all. */
  readonly events?: readonly string[];
  /**
   * How long a stopped agent stays away after the servers have recorded that it has left. Default: 0, because
   * Vault and `consul lock` can give up their lock after 7.5 s without an agent, including its start.
   */
  readonly agentAwayMs?: number;
  create(cluster: Cluster): Promise<Instance[]>;
}

const patroni = { command: 'patroni', lock: patroniLock, service: 'db?tag=master', agentAwayMs: 5_000 };

const programs: readonly Program[] = [
  { name: 'Vault', command: 'vault', lock: vaultLock, service: 'vault?tag=active', create: Vault.create },
  { ...patroni, name: 'Patroni', create: Patroni.create },
  {
    ...patroni,
    name: 'Patroni, serfHealth',
    // With this setting, the failure of the agent ends the session, but a restart must not.
    events: ['agent stopped gracefully', 'program and agent killed'],
    create: (cluster) => Patroni.create(cluster, { checks: ['serfHealth'] }),
  },
  {
    name: 'consul lock',
    command: 'consul',
    lock: commandLock,
    // By default it waits only three seconds for its agent.
    create: (cluster) => ConsulLock.create(cluster, ['-monitor-retry=10', 'job']),
  },
];

/**
 * Longer than the sessions of these programs last without a renewal, and than the time that an agent has for
 * a restart.
 */
const observationMs = 32_000;

type Disturbance = (active: Instance, cluster: Cluster, writer: Writer, program: Program) => Promise<unknown>;

/** After these, the active instance must still have its lock. */
const disturbances: Record<string, Disturbance> = {
  'servers killed, the leader twice': (active, cluster, writer) =>
    cluster.killServersInTurn(() => writer.nextWrite(active)),
  'agent stopped gracefully': async ({ agent }, cluster, _writer, { agentAwayMs = 0 }) => {
    await agent.process.stop();
    await cluster.untilLeft(agent);
    await pause(agentAwayMs);
    agent.restart();
    // Beside the other parts of the release test, the start would take several seconds.
    if (process.getuid?.() === 0) setPriority(agent.process.pid, constants.priority.PRIORITY_HIGH);
  },
};

/** After these, the standby must take over. */
const failures: Record<string, (active: Instance) => Promise<unknown>> = {
  'planned handover': (active) => active.handOver(),
  'program and agent killed': (active) => Promise.all([active.kill(), active.agent.process.kill()]),
  'agent killed': (active) => active.agent.process.kill(),
  'program killed': (active) => active.kill(),
};

for (const program of programs) {
  describeWithPeers(program.name, [program.command], () => {
    let cluster: Cluster;
    let instances: Instance[] = [];
    let writer: Writer;
    let active: Instance;
    let standby: Instance;

    const chosen = <T>(events: Record<string, T>) =>
      Object.entries(events).filter(([event]) => program.events?.includes(event) ?? true);

    beforeAll(async () => {
      cluster = await Cluster.start(3, 2);
      instances = await program.create(cluster);
      writer = new Writer(instances[0]!, instances[1]!);
    });

    afterAll(async () => {
      await writer?.stop();
      await Promise.all(instances.map((instance) => instance.kill()));
      await cluster?.fleet.stop();
    });

    beforeEach(async () => {
      onTestFailed(() => {
        for (const { agent, process } of instances) {
          console.log(`${program.name} at ${agent.name}:\n${process?.output.slice(-4_000)}`);
        }
      });
      for (const agent of cluster.fleet.agents) if (!agent.process.running) agent.restart();
      await cluster.untilHealthy();
      for (const instance of instances) if (!instance.process?.running) await instance.start();
      [active, standby] = await until('one instance is active and the other is ready', async () => {
        for (const [one, other] of [instances, instances.toReversed()] as [Instance, Instance][]) {
          if ((await one.isActive()) && (await other.isStandby())) return [one, other] as const;
        }
        return undefined;
      });
      await writer.nextWrite(active);
      writer.overlaps = 0;
    });

    /** Returns the number of writes that it has compared. */
    async function expectOnlyActive(instance: Instance): Promise<number> {
      const confirmed = writer.confirmed.map(({ number }) => number);
      const stored = new Set(await instance.readAll());
      expect(
        confirmed.filter((number) => !stored.has(number)),
        'lost writes',
      ).toEqual([]);
      if (program.service !== undefined) {
        const path = `/v1/health/service/${program.service}&passing`;
        const nodes = async () =>
          (await instance.agent.get<{ Node: { Node: string } }[]>(path))?.map(({ Node }) => Node.Node);
        await expect.poll(nodes).toEqual([instance.agent.name]);
      }
      expect(writer.overlaps, 'times that both were active').toBe(0);
      return confirmed.length;
    }

    test.each(chosen(disturbances))('%s: the active instance keeps its lock', async (event, disturb) => {
      const session = await cluster.holder(program.lock);
      expect(session).toBeDefined();
      const startMs = performance.now();
      await disturb(active, cluster, writer, program);
      await pause(observationMs);
      expect(await cluster.holder(program.lock)).toBe(session);
      await writer.nextWrite(active);
      expect(await standby.isStandby()).toBe(true);
      const writes = await expectOnlyActive(active);
      const pauseMs = writer.longestPauseMs(startMs);
      report(program.name, event, `lock kept, longest pause ${seconds(pauseMs)}, all ${writes} writes kept`);
    });

    test.each(chosen(failures))('%s: the standby takes over', async (event, fail) => {
      const startMs = performance.now();
      const [{ confirmedAtMs }] = await Promise.all([writer.nextWrite(standby), fail(active)]);
      const writes = await expectOnlyActive(standby);
      expect(await active.isActive()).toBe(false);
      report(
        program.name,
        event,
        `failover in ${seconds(confirmedAtMs - startMs)}, all ${writes} writes kept`,
      );
    });
  });
}
