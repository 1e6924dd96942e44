/**
 * The real journal, sync loop and state machine, when the agent's disk has kept less than the servers have
 * received.
 */
import { describe, expect, test } from 'vitest';
import { AntiEntropy } from '../../../../agent/link/journal/anti-entropy.ts';
import { Journal } from '../../../../agent/link/journal/journal.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { Rpc } from '../../../../proto/rpc/rpc.ts';
import type { OwnCheck } from '../../../../proto/schema/catalog.ts';
import { checkOf, FsmHarness, identityOf } from '../../../server/fsm-harness.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SimDisk } from '../../../sim/machine/disk.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

/** One host whose agent can be killed and started again, and the servers that it reports to. */
class Host {
  readonly clock = new VirtualClock();
  readonly random = new SeededRandom('outdated disk');
  readonly disk = new SimDisk({ random: this.random.fork('disk') });
  readonly servers = new FsmHarness();
  readonly warnings: string[] = [];
  network: 'up' | 'down' | 'loses responses' = 'up';
  checks: OwnCheck[] = [];
  journal!: Journal;
  sync!: AntiEntropy;

  async start(recordsMax = 1_000): Promise<void> {
    const { clock, random } = this;
    const unlessHanging = (writing: Promise<void>) =>
      Promise.race([writing, new Promise<void>((resolve) => clock.after(1_000, resolve))]);
    const disk = { ...this.disk.ofProcess(), unlessHanging };
    this.journal = await Journal.open({ disk, clock, random }, '/journal', { recordsMax });
    const ignore = () => {};
    this.sync = new AntiEntropy({
      clock,
      random,
      rpc: { call: (method: string, params: never) => this.#respond(method, params) } as unknown as Rpc,
      journal: this.journal,
      state: { ownServices: () => [], ownChecks: () => this.checks },
      identity: identityOf('web-1'),
      onConnected: () => ignore,
      logger: { debug: ignore, info: ignore, warn: (text) => this.warnings.push(text), error: ignore },
    });
    this.sync.start();
  }

  kill(): void {
    this.sync.stop();
    this.disk.crash('all');
  }

  async restart(recordsMax?: number): Promise<void> {
    this.kill();
    await this.start(recordsMax);
  }

  /** Records one event for each output, and lets two seconds pass. */
  async record(...outputs: string[]): Promise<void> {
    const event = { kind: 'event', event: 'agent.stalled', evidence: {} } as const;
    for (const output of outputs)
      this.journal.append({ ...event, output, observedAtWallMs: this.clock.wallMs() });
    await this.clock.settleFor(2_000);
  }

  /** Repairs the network, and returns the outputs of the events that the servers have logged. */
  async logged(): Promise<string[]> {
    this.network = 'up';
    await this.clock.settleFor(20_000);
    expect(this.journal.length).toBe(0);
    return this.servers.events
      .filter(({ Kind }) => Kind === 'agent.stalled' || Kind === 'journal.lost')
      .map(({ Kind, Output }) => (Kind === 'journal.lost' ? Kind : Output));
  }

  async #respond(method: string, params: { sentAtWallMs?: number }): Promise<unknown> {
    if (this.network === 'down') throw new ExpectedError('NO_SERVERS');
    if (method === 'journal.digest') return { same: false };
    const { sentAtWallMs: _, ...body } = params;
    const kind = method === 'journal.deliver' ? 'journal' : 'sync';
    const response = this.servers.commit({ kind, ...body } as never);
    if (this.network === 'loses responses') throw new ExpectedError('CONNECTION_LOST');
    return response;
  }
}

/**
 * Each fault begins when it is called. The function that it returns is called between the kill and the next
 * start.
 */
const faults: Record<string, (disk: SimDisk) => () => void> = {
  'a hanging disk': (disk) => {
    disk.hang();
    return () => {};
  },
  EIO: (disk) => {
    disk.injectedErrors.push({ name: 'write', code: 'EIO' });
    return () => {};
  },
  'a full disk': (disk) => {
    disk.injectedErrors.push({ name: 'write', code: 'ENOSPC' });
    return () => {};
  },
  'the restore of an older image': (disk) => {
    const image = new SimDisk({ random: new SeededRandom('image') });
    image.copyFrom(disk);
    return () => disk.copyFrom(image);
  },
};

describe.each(Object.keys(faults))('after %s', (fault) => {
  /**
   * The servers have the records a to d. The disk ends with b, and by default has no acknowledgement of b.
   */
  async function killedHost(networkOfB: Host['network'] = 'loses responses'): Promise<Host> {
    const host = new Host();
    await host.start();
    await host.record('a');
    host.network = networkOfB;
    await host.record('b');
    const afterKill = faults[fault]!(host.disk);
    await host.record('c', 'd');
    expect(await host.logged()).toEqual([...'abcd']);
    host.kill();
    afterKill();
    return host;
  }

  test.each(['e', 'ef', 'efg'])(
    'the records %s from before the first contact are logged once',
    async (added) => {
      const host = await killedHost();
      host.network = 'down';
      await host.start();
      await host.record(...added);
      expect(await host.logged()).toEqual([...`abcd${added}`]);
    },
  );

  test('records from after the first contact are logged once, without a warning', async () => {
    const host = await killedHost();
    await host.start();
    await host.logged();
    await host.record('e', 'f');
    expect(await host.logged()).toEqual([...'abcdef']);
    expect(host.warnings).toEqual([]);
  });

  test.each(['down', 'loses responses'] as const)(
    'the records of further runs are logged once (network: %s)',
    async (network) => {
      const host = await killedHost();
      host.network = network;
      await host.start();
      await host.record('e');
      await host.restart();
      await host.record('f');
      await host.restart();
      expect(await host.logged()).toEqual([...'abcdef']);
    },
  );

  test('nothing is lost or doubled when the fault happens again', async () => {
    const host = await killedHost();
    await host.start();
    const afterKill = faults[fault]!(host.disk);
    await host.record('e', 'f');
    host.kill();
    afterKill();
    await host.start();
    await host.record('g');
    expect(await host.logged()).toEqual([...'abcdefg']);
  });

  test('an overflow of the journal before the first contact is reported', async () => {
    const host = await killedHost();
    host.network = 'down';
    await host.start(2);
    await host.record('e', 'f');
    expect(await host.logged()).toEqual([...'abcd', 'journal.lost', 'f']);
  });

  test('a comparison corrects the catalog although the agent has no new record', async () => {
    const host = await killedHost('up');
    host.checks = [checkOf('http', { status: 'critical' })];
    await host.start();
    host.sync.compareSoon();
    await host.clock.settleFor(1_000);
    expect(host.servers.fsm.state.catalog.check('web-1', 'http')?.status).toBe('critical');
    await host.restart();
    await host.record('e');
    expect(await host.logged()).toEqual([...'abcde']);
  });
});

test.each(['down', 'loses responses'] as const)(
  'a crash loop of 20 runs with a working disk doubles nothing (network: %s)',
  async (network) => {
    const host = new Host();
    await host.start();
    host.network = network;
    const outputs = Array.from({ length: 20 }, (_, run) => `run ${run}`);
    for (const output of outputs) {
      await host.record(output);
      await host.restart();
    }
    host.network = 'loses responses';
    await host.clock.settleFor(20_000);
    expect(await host.logged()).toEqual(outputs);
    const row = host.servers.fsm.state.catalog.node('web-1')!;
    expect(row.journalRuns?.length).toBeLessThan(outputs.length);
  },
);

test('a process that goes back to an earlier state of its memory begins a new journal', async () => {
  const host = new Host();
  await host.start();
  await host.record('a');
  // These records were sent between the snapshot of a running virtual machine and its restore.
  const event = { kind: 'event', event: 'agent.stalled', evidence: {}, observedAtWallMs: 0 } as const;
  const sent = [...'bc'].map((output, at) => ({ ...event, output, revision: 2 + at }));
  host.servers.journal('web-1', sent, host.journal.id);
  await host.record('d');
  expect(await host.logged()).toEqual([...'abcd']);
});
