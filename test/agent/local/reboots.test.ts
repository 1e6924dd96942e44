/** The statuses that an agent reports while its host reboots. */
import { expect, test } from 'vitest';
import type { AgentConfig } from '../../../agent/config/agent-config.ts';
import { LocalRuntime } from '../../../agent/local/local-runtime.ts';
import type { DataFolder } from '../../../proto/runtime/store/data-dir.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { isInReboot } from '../../../proto/schema/consul-status.ts';
import { parseServiceDefinition } from '../../../proto/schema/definitions.ts';
import { every10s, FakeCheckTypes } from '../../checks/fakes.ts';
import { silent } from '../../server/fakes.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { SimDisk } from '../../sim/machine/disk.ts';
import { SeededRandom } from '../../sim/machine/random.ts';

const port = { id: 'port', tcp: '127.0.0.1:80', interval: '10s', failures_before_critical: 3 };

class Host {
  readonly clock = new VirtualClock();
  readonly kinds = new FakeCheckTypes(this.clock);
  readonly #disk = new SimDisk({ random: new SeededRandom('reboots'), clock: this.clock });
  readonly #config: AgentConfig;
  runtime!: LocalRuntime;
  bootId: string | null = 'boot';
  isShuttingDown: boolean | null = false;
  /** The changes since the last start, each with its second. */
  changes: Array<[change: string, second: number]> = [];

  /** The checks belong to the service `shop`. Without any, there is no service. */
  constructor(checks: object[] = [port]) {
    const shop = parseServiceDefinition({ name: 'shop', checks });
    if (!shop.ok) throw new Error(JSON.stringify(shop.errors));
    this.#config = {
      ...{
        nodeName: 'web',
        checkOutputBytesMax: 4_096,
        journalRecordsMax: 1_000,
        journalBytesMax: 1_000_000,
      },
      services: checks.length === 0 ? [] : [shop.definition],
      checks: checks.length === 0 ? [every10s({ id: 'load' })] : [],
    } as unknown as AgentConfig;
  }

  async start(): Promise<this> {
    const { clock, bootId } = this;
    const opening = LocalRuntime.open({
      ...{ config: this.#config, disk: this.#disk, clock, bootId, checkTypes: this.kinds, logger: silent },
      isShuttingDown: () => sleep(clock, 20).then(() => this.isShuttingDown),
      folder: { part: (name: string) => name } as DataFolder,
      random: new SeededRandom(`start ${clock.nowMs()}`),
    });
    await this.seconds(1);
    this.runtime = await opening;
    this.changes = [];
    const startMs = clock.nowMs();
    this.runtime.state.onStatusChange(({ check, to }) => {
      this.changes.push([`${check.id} ${to}`, Math.round((clock.nowMs() - startMs) / 1_000)]);
    });
    this.runtime.start(this.#config);
    return this;
  }

  async restart(): Promise<void> {
    await Promise.all([this.runtime.stop(), this.seconds(1)]);
    await this.start();
  }

  async reboot(): Promise<void> {
    this.bootId += '+';
    this.isShuttingDown = false;
    await this.restart();
  }

  async seconds(seconds: number): Promise<void> {
    await this.clock.settleFor(seconds * 1_000);
  }

  /** Lets time pass in which all runs have this result. */
  async run(status: FakeCheckTypes['status'], seconds: number): Promise<void> {
    this.kinds.status = status;
    await this.seconds(seconds);
  }

  statuses(): string[] {
    return this.changes.map(([change]) => change);
  }
}

async function started(checks?: object[], status: FakeCheckTypes['status'] = 'passing'): Promise<Host> {
  const host = await new Host(checks).start();
  await host.run(status, 30);
  return host;
}

test.each(['passing', 'warning'] as const)(
  'a check that was %s is pending after a reboot until its program answers, also with a long interval',
  async (status) => {
    const host = await started([{ ...port, interval: '5m' }], status);
    await host.reboot();
    expect(isInReboot(host.runtime.state.check('port')!)).toBe(true);
    await host.run('critical', 45);
    expect(host.statuses()).toEqual(['port pending']);
    await host.run(status, 6);
    expect(host.statuses()).toEqual(['port pending', `port ${status}`]);
  },
);

test.each([
  {},
  { interval: '1m' },
  { interval: '5m', retry_interval: '20s' },
  { interval: '1m', failures_before_critical: 1 },
])('a check with %j becomes critical after a reboot when it would after a restart', async (keys) => {
  const failureAfter = async (how: 'reboot' | 'restart') => {
    const host = await started([{ ...port, ...keys }]);
    await host[how]();
    await host.run('critical', 200);
    const record = host.runtime.journal.pending(100).findLast(({ kind }) => kind === 'check.status');
    expect(record).toMatchObject({ status: 'critical', sinceRestartMs: expect.any(Number) });
    return host.changes.at(-1);
  };
  expect(await failureAfter('reboot')).toEqual(await failureAfter('restart'));
});

test('a reboot changes no critical check, no TTL or cron check, and none that only notifies', async () => {
  const host = await started([
    { id: 'ttl', ttl: '1h' },
    { id: 'cron', tcp: port.tcp, cron: '* * * * *' },
    { ...port, id: 'notifies', affects_discovery: false },
  ]);
  host.runtime.services.running.updateTtl('ttl', 'passing', '');
  await host.seconds(60);
  await host.reboot();
  await host.seconds(30);
  expect(host.changes).toEqual([]);

  const failed = await started([port], 'critical');
  await failed.reboot();
  await failed.seconds(30);
  expect(failed.changes).toEqual([]);
});

test('a host without services reports nothing after a reboot', async () => {
  const host = await started([]);
  await host.reboot();
  expect(host.changes).toEqual([]);
});

test('a restart of the agent keeps a passing or pending check, also in an upgrade', async () => {
  const host = new Host([{ ...port, interval: '1m' }]);
  host.bootId = null;
  await (await host.start()).seconds(10);
  host.bootId = 'boot';
  for (let count = 0; count < 2; count++) {
    await host.restart();
    expect(host.changes).toEqual([]);
  }
  await host.reboot();
  await host.run('critical', 10);
  await host.restart();
  await host.seconds(10);
  expect([host.changes, host.runtime.state.check('port')!.status]).toEqual([[], 'pending']);
  await host.run('passing', 6);
  expect(host.statuses()).toEqual(['port passing']);
});

test('an inconclusive result, as for a unit that is starting, is a pass only after ten minutes', async () => {
  const host = await started();
  host.kinds.isInconclusive = true;
  await host.reboot();
  await host.seconds(590);
  expect(host.statuses()).toEqual(['port pending']);
  await host.seconds(30);
  expect(host.statuses()).toEqual(['port pending', 'port passing']);
});

async function failingInShutdown(checks?: object[]): Promise<Host> {
  const host = await started(checks);
  host.changes = [];
  host.isShuttingDown = true;
  await host.run('critical', 40);
  return host;
}

test('a failure in a shutdown is pending for ten minutes, also if systemd no longer answers', async () => {
  const host = await failingInShutdown();
  host.isShuttingDown = null;
  await host.seconds(560);
  expect([host.statuses(), isInReboot(host.runtime.state.check('port')!)]).toEqual([['port pending'], true]);
  await host.seconds(50);
  expect(host.statuses()).toEqual(['port pending', 'port critical']);
});

test('a cancelled shutdown reports the failures that are neither over nor removed', async () => {
  const host = await failingInShutdown([port, ...['over', 'gone'].map((id) => ({ id, ttl: '1h' }))]);
  const { services } = host.runtime;
  for (const id of ['over', 'gone']) services.running.updateTtl(id, 'passing', '');
  host.changes = [];
  for (const id of ['over', 'gone']) services.running.updateTtl(id, 'critical', '');
  await host.seconds(1);
  services.running.updateTtl('over', 'passing', '');
  services.deregisterCheck('gone');
  host.isShuttingDown = false;
  await host.seconds(11);
  expect(host.statuses()).toEqual(['over pending', 'gone pending', 'over passing', 'port critical']);
});

test('a failure in the shutdown does not count after the reboot', async () => {
  const host = await failingInShutdown();
  await host.reboot();
  await host.seconds(12);
  expect(host.statuses()).toEqual([]);
  await host.seconds(20);
  expect(host.statuses()).toEqual(['port critical']);
});

test('a shutdown does not change an earlier failure', async () => {
  const host = await started([port], 'critical');
  host.isShuttingDown = true;
  await host.seconds(60);
  expect(host.statuses()).toEqual(['port critical']);
});

test('a failure that ends before systemd has answered is not lost', async () => {
  const host = await started([{ id: 'ttl', ttl: '1h' }]);
  for (const status of ['critical', 'passing'] as const)
    host.runtime.services.running.updateTtl('ttl', status, '');
  await host.seconds(1);
  expect(host.statuses()).toEqual(['ttl critical', 'ttl passing']);
});
