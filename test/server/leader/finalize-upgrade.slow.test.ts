import { afterAll, beforeAll, expect, test } from 'vitest';
import { commandLevels } from '../../../proto/version.ts';
import { levelOf } from '../../../server/state/fsm/command.ts';
import { enrollmentTable } from '../../../server/state/fsm/enrollment/table.ts';
import { TestCluster, type TestServer, until } from '../cluster.ts';

const hourMs = 3_600_000;

const oldLevel = commandLevels.supported;
const newLevel = oldLevel + 1;

// This version poses as the next one, which has added `joinToken.create`.
const newCommand = enrollmentTable.commands['joinToken.create'];
const realLevel = levelOf('joinToken.create');
beforeAll(() => {
  Object.assign(commandLevels, { supported: newLevel });
  Object.assign(newCommand, { level: newLevel });
});
afterAll(() => {
  Object.assign(commandLevels, { supported: oldLevel });
  Object.assign(newCommand, { level: realLevel });
});

/** Three servers of the old version. */
class Upgrade {
  readonly cluster: TestCluster;

  private constructor(seed: string) {
    this.cluster = new TestCluster(seed);
  }

  static async begin(seed: string): Promise<Upgrade> {
    const upgrade = new Upgrade(seed);
    await upgrade.cluster.grow(3, { commandLevel: oldLevel });
    return upgrade;
  }

  get levels(): number[] {
    return this.cluster.servers.filter(({ isUp }) => isUp).map(({ consensus }) => consensus.fsm.state.level);
  }

  /** Restarts the servers one after the other with the version that supports this level. */
  async install(commandLevel: number, servers = this.cluster.servers): Promise<void> {
    for (const server of servers) {
      if (server.isUp) await server.stop();
      Object.assign(server.config, { commandLevel });
      await server.start();
      this.cluster.updateGossip();
      await this.cluster.leader();
      await this.cluster.settle(8_000);
    }
  }

  async lead(server: TestServer): Promise<void> {
    if (server !== (await this.cluster.leader()))
      await until(this.cluster, server.rpc.call('leader.transfer', { to: server.id }));
    await this.cluster.settle(5_000);
  }

  async follower(): Promise<TestServer> {
    const leader = await this.cluster.leader();
    return this.cluster.servers.find((server) => server !== leader)!;
  }

  /** Moves the cluster time forward, since hours of Raft heartbeats would take minutes to simulate. */
  async skip(ms: number): Promise<void> {
    const { raftNode } = (await this.cluster.leader()).consensus;
    const clusterMs = raftNode.clusterMs + ms;
    for (const server of this.cluster.servers)
      if (server.isUp) Object.assign(server.consensus.fsm.state, { clusterMs });
    await until(
      this.cluster,
      raftNode.propose({ kind: 'cursor.remove', name: 'none' }).catch(() => {}),
    );
    await this.cluster.settle(10_000);
  }

  async finalize() {
    return until(this.cluster, (await this.cluster.leader()).rpc.call('upgrade.finalize', {}));
  }

  async useNewCommand() {
    const { raftNode } = (await this.cluster.leader()).consensus;
    const token = {
      role: 'remote',
      description: '',
      secretHash: 'a'.repeat(64),
      expiresWallMs: 0,
      usesMax: null,
    } as const;
    return until(this.cluster, raftNode.propose({ kind: 'joinToken.create', token }));
  }
}

test('a new command is refused until an operator finalizes the upgrade, also when all servers are new', async () => {
  const upgrade = await Upgrade.begin('finalize');
  const [s1, s2, s3] = upgrade.cluster.servers;
  const refusal = /"joinToken.create" is new .* not finalized: .*rollcall operator finalize-upgrade/;
  expect(await upgrade.finalize()).toEqual({ isRaised: false });

  await upgrade.install(newLevel, [s1!]);
  for (const leader of [s2!, s1!]) {
    await upgrade.lead(leader);
    await expect(upgrade.finalize()).rejects.toThrow(
      /cannot be finalized yet: \S+ runs rollcall .*, \S+ runs/,
    );
  }
  await expect(upgrade.useNewCommand()).rejects.toThrow(refusal);

  await upgrade.install(newLevel, [s2!, s3!]);
  await expect(upgrade.useNewCommand()).rejects.toThrow(refusal);
  expect(await upgrade.finalize()).toEqual({ isRaised: true });
  await upgrade.useNewCommand();
  expect(await upgrade.finalize()).toEqual({ isRaised: false });
  await upgrade.cluster.settle(1_000);
  expect(upgrade.levels).toEqual([newLevel, newLevel, newLevel]);
  expect(upgrade.cluster.servers.map(({ halted }) => halted)).toEqual([null, null, null]);
});

test('an upgrade is finalized a day after all servers are new, also if the leader changes', async () => {
  const upgrade = await Upgrade.begin('a day');
  await upgrade.install(newLevel, upgrade.cluster.servers.slice(0, 2));
  await upgrade.skip(30 * hourMs);
  await upgrade.install(newLevel, upgrade.cluster.servers.slice(2));
  await upgrade.skip(12 * hourMs);
  await upgrade.lead(await upgrade.follower());
  await upgrade.skip(11.9 * hourMs);
  expect(upgrade.levels).toEqual([oldLevel, oldLevel, oldLevel]);
  const status = await until(upgrade.cluster, (await upgrade.follower()).rpc.call('status', {}));
  expect(Math.ceil(status.finalizesInMs! / 60_000)).toBe(6);
  await upgrade.skip(0.1 * hourMs);
  expect(upgrade.levels).toEqual([newLevel, newLevel, newLevel]);
});

test.each([48 * hourMs, -48 * hourMs])(
  'a step of all clocks by %i ms and a restart do not change when the upgrade is finalized',
  async (stepMs) => {
    const upgrade = await Upgrade.begin(`step ${stepMs}`);
    await upgrade.install(newLevel);
    await upgrade.skip(23 * hourMs);
    const { servers } = upgrade.cluster;
    for (const server of servers) server.wallOffsetMs += stepMs;
    await upgrade.cluster.settle(10_000);
    for (const server of servers) server.crash();
    for (const server of servers) server.wallOffsetMs += stepMs;
    await Promise.all(servers.map((server) => server.start()));
    upgrade.cluster.updateGossip();
    await upgrade.cluster.leader();
    await upgrade.cluster.settle(10_000);
    const status = await until(upgrade.cluster, servers[0]!.rpc.call('status', {}));
    expect(status.finalizesInMs! / hourMs).toBeCloseTo(1, 1);
    expect(upgrade.levels).toEqual([oldLevel, oldLevel, oldLevel]);
  },
);

test.each([
  ['one server goes back', async (upgrade: Upgrade) => upgrade.install(oldLevel, [await upgrade.follower()])],
  ['all servers go back', (upgrade: Upgrade) => upgrade.install(oldLevel)],
  ['a server fails', async (upgrade: Upgrade) => (await upgrade.follower()).crash()],
])('the day begins again when %s', async (name, interrupt) => {
  const upgrade = await Upgrade.begin(name);
  await upgrade.install(newLevel);
  await upgrade.skip(23 * hourMs);
  await interrupt(upgrade);
  await upgrade.cluster.settle(10_000);
  await upgrade.skip(48 * hourMs);
  expect(upgrade.levels).not.toContain(newLevel);
  await upgrade.install(
    newLevel,
    upgrade.cluster.servers.filter(({ isUp, config }) => !isUp || config.commandLevel === oldLevel),
  );
  await upgrade.skip(23.9 * hourMs);
  expect(upgrade.levels).toEqual([oldLevel, oldLevel, oldLevel]);
  await upgrade.skip(0.1 * hourMs);
  expect(upgrade.levels).toEqual([newLevel, newLevel, newLevel]);
});

test('an old leader ends the wait that a new leader has begun', async () => {
  const upgrade = await Upgrade.begin('old leader');
  await upgrade.install(newLevel);
  for (const server of upgrade.cluster.servers) server.crash();
  for (const server of upgrade.cluster.servers) {
    Object.assign(server.config, { commandLevel: oldLevel });
    await server.start();
  }
  upgrade.cluster.updateGossip();
  const leader = await upgrade.cluster.leader();
  await upgrade.cluster.settle(5_000);
  expect(await until(upgrade.cluster, leader.rpc.call('status', {}))).not.toHaveProperty('finalizesInMs');
});

test('an operator cannot finalize while a server is down, because it may return with the old version', async () => {
  const upgrade = await Upgrade.begin('down');
  await upgrade.install(newLevel);
  const follower = await upgrade.follower();
  follower.crash();
  await expect(upgrade.finalize()).rejects.toThrow(`yet: ${follower.name} does not respond.`);
});

test('after the finalization, the old version refuses the data directory and changes nothing', async () => {
  const upgrade = await Upgrade.begin('too late');
  await upgrade.install(newLevel);
  await upgrade.finalize();
  await upgrade.cluster.settle(1_000);
  const server = await upgrade.follower();
  await server.stop();
  const files = () =>
    server.disk.paths().map((path) => [path, Buffer.from(server.disk.content(path)!).toString('hex')]);
  const before = files();
  const { supported } = commandLevels;
  Object.assign(commandLevels, { supported: oldLevel });
  try {
    await expect(server.start()).rejects.toMatchObject({
      code: 'VERSION_TOO_OLD',
      message: expect.stringMatching(/is finalized, .*: install .* or newer/),
    });
  } finally {
    Object.assign(commandLevels, { supported });
  }
  expect(files()).toEqual(before);
});

test('a new cluster has the highest level that all its first servers support, from its first command on', async () => {
  for (const lowest of [oldLevel, newLevel]) {
    const cluster = new TestCluster(`new cluster ${lowest}`);
    for (const commandLevel of [newLevel, lowest, newLevel]) await cluster.add({ commandLevel }).start();
    cluster.updateGossip();
    await cluster.leader();
    expect(cluster.servers.map(({ consensus }) => consensus.fsm.state.level)).toEqual([
      lowest,
      lowest,
      lowest,
    ]);
  }
});

test('an old server cannot join a finalized cluster: it stops and says what to install', async () => {
  const cluster = new TestCluster('old learner');
  const leader = await cluster.grow(3);
  const old = cluster.add({ commandLevel: oldLevel });
  await old.start();
  cluster.updateGossip();
  await cluster.settle(5_000);
  expect(leader.raft!.membership).toMatchObject({ learners: [] });
  expect(old.server.clusterId).toBe('');
  expect(old.halted).toMatchObject({
    code: 'VERSION_TOO_OLD',
    message: expect.stringMatching(/too old for its cluster. Install/),
  });
});
