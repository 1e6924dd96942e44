import { beforeEach, expect, test } from 'vitest';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { Consensus } from '../../../../server/raft/consensus/consensus.ts';
import { ForwardToLeader, type LeaderRequest } from '../../../../server/raft/consensus/forward-to-leader.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { until } from '../../cluster.ts';

let clock: VirtualClock;
let leader: string | null;
let halted: ExpectedError | null;
let attempts: string[];
/** Errors of the next attempts; after them all attempts succeed. */
let failures: ExpectedError[];
let forward: ForwardToLeader;

beforeEach(() => {
  clock = new VirtualClock();
  leader = 's1';
  halted = null;
  attempts = [];
  failures = [];
  const raftNode = {
    get softState() {
      return { leader };
    },
    get halted() {
      return halted;
    },
    onSoftState: () => () => {},
  };
  const consensus = () => ({ raftNode }) as unknown as Consensus;
  forward = new ForwardToLeader({ id: 's1', clock, consensus });
});

function attempt(where: string): Promise<string> {
  attempts.push(where);
  const failure = failures.shift();
  return failure === undefined ? Promise.resolve('done') : Promise.reject(failure);
}

function run(fields: Partial<LeaderRequest<string>> = {}): Promise<string> {
  const work = {
    wasForwarded: false,
    idempotency: 'notIdempotent' as const,
    local: () => attempt('local'),
    remote: () => attempt('remote'),
  };
  return until({ settle: (ms) => clock.settleFor(ms) }, forward.run({ ...work, ...fields }));
}

function fails(...codes: ConstructorParameters<typeof ExpectedError>[0][]): void {
  failures = codes.map((code) => new ExpectedError(code));
}

test('a request runs locally on the leader, and is sent to the leader by other servers', async () => {
  expect(await run()).toBe('done');
  leader = 's2';
  expect(await run()).toBe('done');
  expect(attempts).toEqual(['local', 'remote']);
});

test('a forwarded request is not forwarded again', async () => {
  leader = 's3';
  await expect(run({ wasForwarded: true })).rejects.toMatchObject({
    code: 'NOT_LEADER',
    data: { leader: 's3' },
  });
  expect(attempts).toEqual([]);
  expect(clock.nowMs()).toBeLessThan(100);
});

test('without a leader a request waits until there is one', async () => {
  leader = null;
  clock.after(3_000, () => {
    leader = 's2';
  });
  expect(await run()).toBe('done');
  expect(attempts).toEqual(['remote']);
});

test('without a leader for 7 s a request fails with NO_LEADER', async () => {
  leader = null;
  await expect(run()).rejects.toMatchObject({ code: 'NO_LEADER' });
  expect(clock.nowMs()).toBeGreaterThan(6_800);
  expect(clock.nowMs()).toBeLessThan(7_200);
});

test('a request is retried when nothing was written, or when it is idempotent', async () => {
  fails('NOT_LEADER', 'NOT_LEADER');
  expect(await run()).toBe('done');
  leader = 's2';
  fails('CONNECTION_LOST');
  await expect(run()).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
  fails('CONNECTION_LOST', 'OUTCOME_UNKNOWN', 'TIMEOUT');
  expect(await run({ idempotency: 'idempotent' })).toBe('done');
});

test('if an earlier attempt may have been written, the final error is OUTCOME_UNKNOWN', async () => {
  fails('CONNECTION_LOST');
  clock.after(50, () => {
    leader = null;
  });
  await expect(run({ idempotency: 'idempotent' })).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
  leader = 's1';
  fails('TIMEOUT', 'BUSY');
  await expect(run({ idempotency: 'idempotent' })).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
  fails('TIMEOUT', 'NAME_TAKEN');
  await expect(run({ idempotency: 'idempotent' })).rejects.toMatchObject({ code: 'NAME_TAKEN' });
});

test('a read that got no answer fails with NO_LEADER', async () => {
  fails('CONNECTION_LOST');
  clock.after(50, () => {
    leader = null;
  });
  await expect(run({ idempotency: 'read' })).rejects.toMatchObject({ code: 'NO_LEADER' });
});

test('an error of the request itself is returned without a retry', async () => {
  fails('NAME_TAKEN');
  await expect(run({ idempotency: 'idempotent' })).rejects.toMatchObject({ code: 'NAME_TAKEN' });
  expect(attempts).toHaveLength(1);
});

test('a server with a failed disk returns that error', async () => {
  halted = new ExpectedError('CANNOT_WRITE');
  await expect(run()).rejects.toMatchObject({ code: 'CANNOT_WRITE' });
});

test('when the disk of the leader fails, the request is sent to the next leader', async () => {
  leader = 's2';
  fails('CANNOT_WRITE', 'NO_LEADER');
  expect(await run()).toBe('done');
  expect(attempts).toEqual(['remote', 'remote', 'remote']);
});
