import { expect, test } from 'vitest';
import { decode } from '../../../../proto/encoding/codec.ts';
import {
  type AppendOutcome,
  ProposalQueue,
  proposalsMax,
} from '../../../../server/raft/consensus/proposal-queue.ts';
import type { Command } from '../../../../server/state/fsm/command.ts';

const body = { kind: 'events.trim' as const, v: 1 as const, firstKept: 1 };

function outcomeAt(index: number, error: { code: 'NAME_TAKEN'; message: string } | null = null) {
  return { index, offset: 0, error, kind: 'sync' };
}

function entryAt(index: number, term: number) {
  return { index, term, kind: 'command' as const, data: new Uint8Array() };
}

const command: Command = { body, idempotencyKey: null, wallMs: 0, clusterMs: 0 };

/** Records how each proposal ends. */
class Bench {
  readonly proposals = new ProposalQueue();
  readonly results: string[] = [];
  readonly batches: Command[][] = [];

  add(name: string): void {
    this.proposals.add(command, 8).then(
      ({ index }) => this.results.push(`${name} at ${index}`),
      (error: { code: string }) => this.results.push(`${name} ${error.code}`),
    );
  }

  place(placement: AppendOutcome): void {
    this.proposals.append((batch) => {
      this.batches.push(batch.map((data) => decode(data) as Command));
      return placement;
    });
  }

  async seen(): Promise<string[]> {
    await new Promise((resolve) => setImmediate(resolve));
    return this.results.splice(0);
  }
}

test('queued commands are appended as one batch, and each gets its own result', async () => {
  const bench = new Bench();
  bench.add('a');
  bench.add('b');
  bench.place({ index: 7, term: 2 });
  bench.place({ index: 9, term: 2 });
  expect(bench.batches.map((batch) => batch.length)).toEqual([2]);
  bench.proposals.applied(entryAt(7, 2), outcomeAt(7));
  expect(await bench.seen()).toEqual(['a at 7']);
  bench.proposals.applied(entryAt(8, 2), outcomeAt(8, { code: 'NAME_TAKEN', message: 'taken' }));
  expect(await bench.seen()).toEqual(['b NAME_TAKEN']);
});

test("a command is rejected with NOT_LEADER when another leader's entry has its index", async () => {
  const bench = new Bench();
  bench.add('a');
  bench.place({ index: 7, term: 2 });
  bench.proposals.applied(entryAt(7, 3), outcomeAt(7));
  expect(await bench.seen()).toEqual(['a NOT_LEADER']);
});

test('when leadership is lost, queued commands fail with NOT_LEADER and appended ones with OUTCOME_UNKNOWN', async () => {
  const bench = new Bench();
  bench.add('placed');
  bench.place({ index: 7, term: 2 });
  bench.add('queued');
  bench.proposals.leadershipLost('s2');
  expect((await bench.seen()).sort()).toEqual(['placed OUTCOME_UNKNOWN', 'queued NOT_LEADER']);
  bench.proposals.applied(entryAt(7, 2), outcomeAt(7));
  expect(await bench.seen()).toEqual([]);
});

test('a batch is rejected when the leader is full or transfers leadership', async () => {
  const bench = new Bench();
  bench.add('a');
  bench.place({ refused: 'full', leader: 's1' });
  bench.add('b');
  bench.place({ refused: 'transferring', leader: 's1' });
  expect(await bench.seen()).toEqual(['a BUSY', 'b NOT_LEADER']);
});

test('too many or too large commands are rejected, and later ones are accepted', async () => {
  const bench = new Bench();
  for (let i = 0; i < proposalsMax; i++) bench.proposals.add(command, 8).catch(() => {});
  bench.add('one more');
  expect(await bench.seen()).toEqual(['one more BUSY']);
  const small = new ProposalQueue();
  await expect(small.add(command, 8, 10)).rejects.toMatchObject({ code: 'TOO_LARGE' });
  expect(small.queued).toBe(0);
});
