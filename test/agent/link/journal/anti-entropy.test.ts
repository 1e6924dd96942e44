import { expect, test } from 'vitest';
import { AntiEntropy } from '../../../../agent/link/journal/anti-entropy.ts';
import { type ErrorCode, ExpectedError } from '../../../../proto/errors.ts';
import type { Rpc, RpcCalls } from '../../../../proto/rpc/rpc.ts';
import { compareIntervalMs, scaleFactor } from '../../../../proto/rpc/sync-interval.ts';
import type { JournalRecord } from '../../../../proto/schema/journal.ts';
import { batchRecordsMax } from '../../../../proto/schema/limits.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

/** An agent with one journal, and one server that may be disconnected. */
class Harness {
  readonly clock = new VirtualClock();
  readonly lines: string[] = [];
  readonly delivered: number[] = [];
  readonly batches: number[] = [];
  /** The checks whose status in the catalog was offered to the agent. */
  readonly offered: string[] = [];
  /** Comparisons of digests. */
  compared: Array<{ atMs: number; revision: number }> = [];
  /** Revisions of full comparisons. */
  readonly sent: number[] = [];
  /** Newest journal record that the server has. */
  held = 0;
  repairs = 0;
  cut = false;
  /** The server applies a request, and the response is lost. */
  losesResponses = false;
  /** The server responds, but applies nothing. */
  appliesNothing = false;
  /** Runs when the server receives a digest. */
  onDigest = () => {};
  /** The errors with which the server answers the next full comparisons. */
  refusals: ErrorCode[] = [];
  /** The server refuses each batch that has such a record. */
  isInvalid = (_record: JournalRecord) => false;
  readonly setAside: number[] = [];
  members = 3;
  records: JournalRecord[] = [];
  lastRevision = 0;
  /** Newest record that is on disk. */
  durable = Number.POSITIVE_INFINITY;
  #listeners: Array<() => void> = [];
  #connected: Array<(isMove: boolean) => void> = [];
  readonly sync: AntiEntropy;

  constructor() {
    const harness = this;
    const log = (text: string) => void this.lines.push(text);
    this.sync = new AntiEntropy({
      clock: this.clock,
      random: new SeededRandom('sync'),
      rpc: { call: (method: string, params: unknown) => this.#respond(method, params) } as unknown as Rpc,
      journal: {
        seenIndex: null,
        id: 'journal-1',
        get lastRevision() {
          return harness.lastRevision;
        },
        get length() {
          return harness.records.length;
        },
        ageMs: () => 0,
        isOwn: () => true,
        pending: (limit) => this.records.filter(({ revision }) => revision <= this.durable).slice(0, limit),
        acknowledge: (revision) => {
          this.records = this.records.filter((record) => record.revision > revision);
        },
        onAppend: (listener) => {
          this.#listeners.push(listener);
          return () => this.#listeners.splice(0);
        },
      },
      state: { ownServices: () => [], ownChecks: () => [] },
      identity: {
        node: 'web-1',
        nodeId: 'id',
        address: '127.0.0.1',
        datacenter: 'dc1',
        taggedAddresses: {},
        meta: {},
      },
      setAside: (refused) => this.setAside.push(...refused.map(({ record }) => record.revision)),
      onCatalogStatus: ({ id }) => this.offered.push(id),
      compareIntervalMs: () => compareIntervalMs * scaleFactor(this.members),
      onConnected: (listener) => {
        this.#connected.push(listener);
        return () => this.#connected.splice(0);
      },
      logger: { debug: log, info: log, warn: log, error: log },
    });
  }

  append(count = 1): void {
    for (let n = 0; n < count; n++) {
      this.lastRevision += 1;
      this.records.push({
        kind: 'check.status',
        revision: this.lastRevision,
        observedAtWallMs: 0,
        check: 'web',
        status: 'critical',
        output: '',
        cause: 'check',
      });
      for (const listener of this.#listeners) listener();
    }
  }

  reconnect(isMove = false): void {
    this.cut = false;
    for (const listener of this.#connected) listener(isMove);
  }

  async #respond(method: string, params: unknown): Promise<unknown> {
    await Promise.resolve();
    if (this.cut) throw new ExpectedError('NO_SERVERS');
    const answer = this.#handle(method, params as never);
    if (this.losesResponses) throw new ExpectedError('CONNECTION_LOST');
    return answer;
  }

  #handle(method: string, params: never): unknown {
    if (method === 'journal.deliver') return this.#apply(params);
    return method === 'journal.digest' ? this.#digest(params) : this.#compare(params);
  }

  #digest({ revision }: RpcCalls['journal.digest']['params']) {
    this.compared.push({ atMs: this.clock.nowMs(), revision });
    this.onDigest();
    const statuses = [{ id: 'web', serviceId: '', status: 'passing', output: '' }];
    return this.repairs === 0 && this.held === revision ? { same: true } : { same: false, statuses };
  }

  #apply({ records }: RpcCalls['journal.deliver']['params']) {
    this.batches.push(records.length);
    if (records.some(this.isInvalid)) throw new ExpectedError('BAD_REQUEST');
    for (const { revision } of records) {
      if (this.appliesNothing || revision !== this.held + 1) continue;
      this.held = revision;
      this.delivered.push(revision);
    }
    return { revision: this.held };
  }

  #compare({ revision }: RpcCalls['journal.compare']['params']) {
    this.sent.push(revision);
    if (this.refusals.length > 0) throw new ExpectedError(this.refusals.shift()!);
    if (!this.appliesNothing) this.held = Math.max(this.held, revision);
    return { repairs: this.repairs, revision: this.held };
  }
}

const upTo = (last: number) => Array.from({ length: last }, (_, n) => n + 1);

test('a change is sent at once and removed from the journal when it is acknowledged', async () => {
  const harness = new Harness();
  harness.sync.start();
  harness.append();
  await harness.clock.settleFor(0);
  expect(harness.delivered).toEqual([1]);
  expect(harness.records).toEqual([]);
});

test('an invalid change is set aside, but no change is if the servers refuse every batch', async () => {
  const harness = new Harness();
  harness.isInvalid = () => true;
  harness.append(10);
  harness.sync.start();
  await harness.clock.settleFor(1_000);
  expect(harness.records).toHaveLength(10);
  harness.isInvalid = ({ kind, revision }) => revision === 7 && kind !== 'lost';
  await harness.clock.settleFor(60_000);
  expect(harness.delivered).toEqual(upTo(10));
  expect(harness.setAside).toEqual([7]);
});

test('many changes are sent in batches, in order', async () => {
  const harness = new Harness();
  harness.append(1_000);
  harness.sync.start();
  await harness.clock.settleFor(0);
  expect(harness.delivered).toEqual(upTo(1_000));
  expect(Math.max(...harness.batches)).toBe(batchRecordsMax);
});

test('records are kept while no server responds, and a new connection sends them at once', async () => {
  const harness = new Harness();
  harness.cut = true;
  harness.sync.start();
  for (let n = 0; n < 20; n++) {
    harness.append();
    await harness.clock.settleFor(1_000);
  }
  expect(harness.records).toHaveLength(20);
  expect(harness.sync.status()).toMatchObject({ lastFailure: 'No server is reachable' });
  expect(harness.lines.length).toBeLessThan(12);
  harness.reconnect();
  await harness.clock.settleFor(0);
  expect(harness.delivered).toEqual(upTo(20));
  expect(harness.lines.at(-1)).toBe('sync with the servers resumed');
});

test('a planned move causes no comparison, and cancels none', async () => {
  const harness = new Harness();
  harness.sync.start();
  harness.reconnect();
  for (let moves = 0; moves < 3; moves++) {
    harness.reconnect(true);
    await harness.clock.settleFor(5_000);
  }
  expect(harness.compared).toHaveLength(1);
});

test('a failed request is retried without a new connection', async () => {
  const harness = new Harness();
  harness.cut = true;
  harness.sync.start();
  harness.append();
  await harness.clock.settleFor(5_000);
  harness.cut = false;
  await harness.clock.settleFor(16_000);
  expect(harness.delivered).toEqual([1]);
});

test('records are sent again when responses are lost, and the server applies them once', async () => {
  const harness = new Harness();
  harness.losesResponses = true;
  harness.sync.start();
  harness.append(3);
  await harness.clock.settleFor(2_000);
  harness.losesResponses = false;
  await harness.clock.settleFor(10_000);
  expect(harness.delivered).toEqual([1, 2, 3]);
  expect(harness.records).toEqual([]);
});

test('a comparison at intervals, only with an empty journal, logs the corrected entries', async () => {
  const harness = new Harness();
  harness.repairs = 2;
  harness.sync.start();
  harness.append(5);
  await harness.clock.settleFor(10 * compareIntervalMs);
  expect(harness.compared.length).toBeGreaterThanOrEqual(5);
  expect(harness.compared.length).toBeLessThanOrEqual(15);
  expect(harness.compared.every(({ revision }) => revision === 5)).toBe(true);
  expect(harness.lines).toContain('anti-entropy: corrected 2 catalog entries of this node');
});

test('after a difference the next comparison follows within seconds, then at growing intervals', async () => {
  const harness = new Harness();
  harness.repairs = 1;
  harness.sync.start();
  harness.sync.compareSoon();
  await harness.clock.settleFor(0);
  harness.repairs = 0;
  await harness.clock.settleFor(3_000);
  expect(harness.compared.map(({ atMs }) => atMs)).toEqual([0, 3_000]);
  await harness.clock.settleFor(compareIntervalMs / 2);
  expect(harness.compared).toHaveLength(2);
  harness.repairs = 1;
  await harness.clock.settleFor(4 * compareIntervalMs);
  const gaps = harness.compared.slice(3).map(({ atMs }, n) => atMs - harness.compared[n + 2]!.atMs);
  expect(gaps.slice(0, 5)).toEqual([3_000, 6_000, 12_000, 24_000, 48_000]);
  expect(gaps.slice(5).every((gapMs) => gapMs >= compareIntervalMs)).toBe(true);
});

test('services and checks are not sent when the digests are equal', async () => {
  const harness = new Harness();
  harness.sync.start();
  harness.append(5);
  await harness.clock.settleFor(10 * compareIntervalMs);
  expect(harness.compared.length).toBeGreaterThanOrEqual(5);
  expect(harness.sent).toEqual([]);
  expect(harness.sync.status().comparedAtWallMs).toBeGreaterThan(0);
});

test('a record that is added during a comparison is sent before the full comparison', async () => {
  const harness = new Harness();
  harness.repairs = 1;
  harness.onDigest = () => {
    harness.onDigest = () => {};
    harness.append();
  };
  harness.sync.start();
  harness.sync.compareSoon();
  await harness.clock.settleFor(1_000);
  expect(harness.delivered).toEqual([1]);
  expect(harness.sent).toEqual([1]);
});

test('a large cluster has longer intervals between comparisons', async () => {
  expect([1, 128, 129, 256, 257, 512, 513, 1_024].map(scaleFactor)).toEqual([1, 1, 2, 2, 3, 3, 4, 4]);
  const harness = new Harness();
  harness.members = 1_000;
  harness.sync.start();
  await harness.clock.settleFor(4 * compareIntervalMs - 1);
  expect(harness.compared).toEqual([]);
  await harness.clock.settleFor(4 * compareIntervalMs);
  expect(harness.compared).toHaveLength(1);
});

test('a comparison follows within seconds of a connection', async () => {
  const harness = new Harness();
  harness.sync.start();
  harness.reconnect();
  await harness.clock.settleFor(3_000);
  expect(harness.compared).toHaveLength(1);
});

test('a failed comparison is repeated after the journal is empty', async () => {
  const harness = new Harness();
  harness.sync.start();
  harness.cut = true;
  harness.sync.compareSoon();
  await harness.clock.settleFor(1);
  harness.append(2);
  await harness.clock.settleFor(1_000);
  harness.reconnect();
  await harness.clock.settleFor(0);
  expect(harness.delivered).toEqual([1, 2]);
  expect(harness.compared.at(-1)).toMatchObject({ revision: 2 });
});

test('a comparison waits for a record that is not durable yet', async () => {
  const harness = new Harness();
  harness.sync.start();
  harness.durable = 0;
  harness.append();
  harness.sync.compareSoon();
  await harness.clock.settleFor(1_000);
  expect(harness.compared).toEqual([]);
  harness.durable = 1;
  harness.sync.compareSoon();
  await harness.clock.settleFor(1_000);
  expect(harness.delivered).toEqual([1]);
  expect(harness.compared).toHaveLength(1);
});

test('a catalog that lost acknowledged records is corrected before new records are sent', async () => {
  const harness = new Harness();
  harness.sync.start();
  harness.append(10);
  await harness.clock.settleFor(0);
  // The cluster was restored from an old snapshot.
  harness.held = 4;
  harness.append(2);
  await harness.clock.settleFor(0);
  expect(harness.lines).toContainEqual(
    expect.stringContaining('they confirmed change 10 earlier, but now have only 4'),
  );
  expect(harness.delivered.slice(-2)).toEqual([11, 12]);
  expect(harness.records).toEqual([]);
});

test('at the rate limit, only the request that closes a gap is repeated', async () => {
  const harness = new Harness();
  harness.sync.start();
  harness.append(10);
  await harness.clock.settleFor(0);
  harness.held = 4;
  harness.refusals = ['TOO_LARGE', 'RATE_LIMITED', 'TOO_LARGE'];
  harness.batches.length = 0;
  harness.append(2);
  await harness.clock.settleFor(10_000);
  // Once before the gap is known, and once after it is closed.
  expect(harness.batches).toEqual([2, 2]);
  expect(harness.records).toEqual([]);
});

test('requests become less frequent when the servers do not apply them', async () => {
  const harness = new Harness();
  harness.sync.start();
  harness.append(3);
  await harness.clock.settleFor(0);
  harness.appliesNothing = true;
  harness.held = 1;
  harness.append();
  await harness.clock.settleFor(60_000);
  expect(harness.batches.length).toBeLessThan(15);
  expect(harness.sync.status().lastFailure).toContain(
    'did not accept the changes of this agent after change 1',
  );
});

test('nothing is sent after `stop`', async () => {
  const harness = new Harness();
  harness.sync.start();
  harness.sync.stop();
  harness.append();
  await harness.clock.settleFor(5 * compareIntervalMs);
  expect(harness.delivered).toEqual([]);
  expect(harness.compared).toEqual([]);
});

test('a response after `stop` does not change the journal', async () => {
  const harness = new Harness();
  harness.sync.start();
  await harness.clock.settleFor(10);
  harness.append();
  await Promise.resolve();
  harness.sync.stop();
  await harness.clock.settleFor(1_000);
  expect(harness.delivered).toEqual([1]);
  expect(harness.records.length).toBe(1);
});

test('an agent that cannot reach the servers logs one warning, but not in the first seconds', async () => {
  const harness = new Harness();
  const warnings = () => harness.lines.filter((line) => line.startsWith('cannot send services and checks'));
  harness.cut = true;
  harness.sync.start();
  harness.append();
  await harness.clock.settleFor(5_000);
  expect(warnings()).toHaveLength(0);
  await harness.clock.settleFor(120_000);
  expect(warnings()).toHaveLength(1);
});

test.each([
  { before: 0, batches: [3] },
  { before: batchRecordsMax - 1, batches: [batchRecordsMax - 1, 3] },
])('a service is in one batch with its checks: $batches', async ({ before, batches }) => {
  const harness = new Harness();
  harness.sync.start();
  await harness.clock.settleFor(1);
  harness.append(before + 3);
  Object.assign(harness.records[before]!, { kind: 'service.put', service: { id: 'web' } });
  for (const record of harness.records.slice(-2))
    Object.assign(record, { kind: 'check.put', check: { serviceId: 'web' } });
  await harness.clock.settleFor(1);
  expect(harness.batches).toEqual(batches);
});

test('only the first comparison offers the statuses of the catalog, so later writes of API clients are reverted', async () => {
  const harness = new Harness();
  harness.repairs = 1;
  harness.sync.start();
  harness.sync.compareSoon();
  await harness.clock.settleFor(60_000);
  expect(harness.sent.length).toBeGreaterThan(1);
  expect(harness.offered).toEqual(['web']);
});
