import { beforeEach, expect, test } from 'vitest';
import { CursorLeases } from '../../../server/leader/cursor-leases.ts';
import type { CommandBody } from '../../../server/state/fsm/command.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { FsmHarness } from '../fsm-harness.ts';

const pager = 'pager';
const never = new AbortController().signal;

let term: AbortController;
let clock: VirtualClock;
let harness: FsmHarness;
let proposed: CommandBody[];
let leases: CursorLeases;

beforeEach(() => {
  term = new AbortController();
  clock = new VirtualClock();
  harness = new FsmHarness();
  proposed = [];
  for (let i = 0; i < 9; i++) harness.alive(`web-${i}`);
  const propose = async (body: CommandBody) => {
    proposed.push(body);
    harness.commit(body);
  };
  leases = new CursorLeases({ clock, state: () => harness.fsm.state, propose });
});

function offsets(): number[] {
  return proposed.flatMap((body) => (body.kind === 'cursor.put' ? [body.offset] : []));
}

test('a cursor is written once a second with the newest offset', async () => {
  const settled: string[] = [];
  const confirm = (offset: number) =>
    void leases.acknowledge(pager, offset).then(() => settled.push(`${offset} at ${clock.nowMs()}`));
  confirm(1);
  await clock.settleFor(0);
  for (const offset of [2, 5, 3]) confirm(offset);
  await clock.settleFor(999);
  expect(offsets()).toEqual([1]);
  await clock.settleFor(1);
  expect(offsets()).toEqual([1, 5]);
  expect(settled).toEqual(['1 at 0', '2 at 1000', '5 at 1000', '3 at 1000']);
});

test('an offset beyond the last event cannot be acknowledged', async () => {
  await expect(leases.acknowledge(pager, 10)).rejects.toMatchObject({ code: 'OFFSET_FUTURE' });
});

test('a new cursor keeps its start until something is acknowledged', async () => {
  expect(await leases.begin(pager, 4)).toBe(4);
  expect(await leases.begin(pager, 9)).toBe(4);
  expect(leases.list()).toEqual([
    { name: pager, offset: 4, lag: 5, taken: false, warnAfterMs: 300_000, pendingProblems: 0 },
  ]);
});

test('a second subscriber waits until the first has disconnected', async () => {
  const first = await leases.claim(pager, never);
  let second = false;
  void leases.claim(pager, never).then(() => {
    second = true;
  });
  await clock.settleFor(60_000);
  expect(second).toBe(false);
  leases.release(pager, first!);
  await clock.settleFor(500);
  expect(second).toBe(true);
});

test('a subscriber that accepts nothing for 10 s loses its cursor', async () => {
  const first = await leases.claim(pager, never);
  first!.deliver();
  const waiting = leases.claim(pager, never);
  await clock.settleFor(10_500);
  const second = await waiting;
  expect(second).not.toBeNull();
  expect(() => first!.accepted()).toThrow(/another subscriber has taken the cursor pager/);
  leases.release(pager, first!);
  expect(leases.list()).toEqual([]);
  second!.deliver();
  expect(() => second!.accepted()).not.toThrow();
});

test('a slow subscriber keeps its cursor while it repeats its acknowledgement', async () => {
  const first = (await leases.claim(pager, never))!;
  first.deliver(1);
  let second = false;
  void leases.claim(pager, never).then(() => {
    second = true;
  });
  for (let round = 0; round < 5; round++) {
    void leases.acknowledge(pager, 0);
    await clock.settleFor(9_000);
  }
  expect(second).toBe(false);
  await clock.settleFor(1_500);
  expect(second).toBe(true);
});

test('a subscriber that stops acknowledging loses its cursor', async () => {
  const first = (await leases.claim(pager, never))!;
  const deliverAndAccept = (offset: number) => {
    first.deliver(offset);
    first.accepted();
  };
  deliverAndAccept(1);
  void leases.acknowledge(pager, 1);
  let second = false;
  void leases.claim(pager, never).then(() => {
    second = true;
  });
  await clock.settleFor(60_000);
  expect(second).toBe(false);
  deliverAndAccept(2);
  for (let n = 0; n < 5; n++) {
    await clock.settleFor(9_000);
    await leases.acknowledge(pager, 1);
  }
  expect([second, offsets()]).toEqual([false, [1]]);
  await clock.settleFor(9_000);
  void leases.acknowledge(pager, 0);
  await clock.settleFor(1_500);
  expect(second).toBe(true);
  expect(() => first.deliver(3)).toThrow(/another subscriber has taken the cursor pager/);
});

test('a subscriber that never acknowledges keeps its cursor', async () => {
  const first = (await leases.claim(pager, never))!;
  first.deliver(1);
  first.accepted();
  let second = false;
  void leases.claim(pager, never).then(() => {
    second = true;
  });
  await clock.settleFor(60_000);
  expect(second).toBe(false);
});

test('a subscriber that disconnects while it waits gets no lease, and other cursors are free', async () => {
  expect(await leases.claim(pager, never)).not.toBeNull();
  expect(await leases.claim('another', never)).not.toBeNull();
  const abort = new AbortController();
  const waiting = leases.claim(pager, abort.signal);
  abort.abort();
  await clock.settleFor(1_000);
  expect(await waiting).toBeNull();
});

test('a subscriber that reconnects is preferred to a waiting one', async () => {
  await leases.begin(pager, 4);
  const order: string[] = [];
  const claim = (name: string, after: number | null) =>
    void leases.claim(pager, never, after).then(() => order.push(name));
  leases.start(term.signal);
  term.abort();
  claim('standby', null);
  await clock.settleFor(1_000);
  leases.start(never);
  await clock.settleFor(600);
  claim('reader of the former leader', 4);
  await clock.settleFor(60_000);
  expect(order).toEqual(['reader of the former leader']);
});

test('a cursor is reserved for a moment after its subscriber disconnected', async () => {
  await leases.begin(pager, 4);
  const first = (await leases.claim(pager, never))!;
  const order: string[] = [];
  const claim = (name: string, after: number | null) =>
    void leases.claim(pager, never, after).then(() => order.push(name));
  first.deliver(5);
  first.accepted();
  leases.release(pager, first);
  claim('standby', null);
  await clock.settleFor(100);
  claim('the same at another agent', 5);
  await clock.settleFor(60_000);
  expect(order).toEqual(['the same at another agent']);
});

test('subscribers lose their cursors with the leadership', async () => {
  const lease = await leases.claim(pager, never);
  leases.start(term.signal);
  term.abort();
  expect(() => lease!.accepted()).toThrow(expect.objectContaining({ code: 'NOT_LEADER' }));
});

test('gaps do not count as lag', async () => {
  const acknowledged = leases.acknowledge(pager, 4);
  await clock.settleFor(0);
  await acknowledged;
  harness.commit({ kind: 'events.skip', to: 1_000_000, reason: 'recovered' });
  harness.alive('web-9');
  expect(harness.fsm.state.events.last).toBe(1_000_001);
  expect(leases.list()).toMatchObject([{ offset: 4, lag: 6 }]);
});

test('a subscriber that has just left unacknowledged events counts as connected for the warning', async () => {
  const lease = await leases.claim(pager, never);
  lease!.deliver(3);
  leases.release(pager, lease!);
  await clock.settleFor(10_000);
  expect([leases.isTaken(pager), leases.wasTakenRecently(pager)]).toEqual([false, true]);
  await clock.settleFor(60_000);
  expect(leases.wasTakenRecently(pager)).toBe(false);
});
