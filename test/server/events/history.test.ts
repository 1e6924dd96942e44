import { expect, test } from 'vitest';
import type { HistoryQuery } from '../../../proto/rpc.ts';
import { History } from '../../../server/events/history.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { checkOf, FsmHarness, put, serviceOf, startMs, turned } from '../fsm-harness.ts';
import { logOf } from '../history-log.ts';

/** Queries the history one hour after the first event. */
function historyOf(
  harness: FsmHarness,
  first = 1,
): (query: Partial<HistoryQuery>) => ReturnType<History['read']> {
  const clock = new VirtualClock();
  clock.wallMs = () => startMs + 3_600_000;
  const ports = { source: logOf(harness, first), clock, state: () => harness.fsm.state };
  const history = new History({
    ...ports,
    now: () => ({ wallMs: ports.clock.wallMs(), elapsedMs: harness.elapsedMs, leaderlessSinceMs: null }),
  });
  return (query) => history.read({ node: 'web-1', check: '', sinceMs: 0, ...query });
}

function flapping(): FsmHarness {
  const harness = new FsmHarness();
  harness.alive('web-1');
  harness.timeMs = startMs + 2_000;
  harness.journal(
    'web-1',
    [put(1_000, checkOf('http')), put(2_000, checkOf('disk')), turned(3_000, 'http', 'critical')].map(
      (record, i) => ({ ...record, revision: i + 1 }),
    ),
  );
  harness.failed('web-1');
  harness.alive('web-1');
  harness.timeMs = startMs + 8_000;
  harness.journal('web-1', [{ ...turned(9_000, 'http', 'passing'), revision: 4 }]);
  return harness;
}

test("history of a check has the agent's times and no other checks", async () => {
  const answer = await historyOf(flapping())({ check: 'http' });
  const seen = answer.spans.map(({ status, fromMs, toMs }) => [
    status,
    fromMs - startMs,
    toMs && toMs - startMs,
  ]);
  expect(seen).toEqual([
    ['passing', 1_000, 3_000],
    ['critical', 3_000, 4_000],
    ['unknown', 4_000, 5_000],
    ['critical', 5_000, 9_000],
    ['passing', 9_000, null],
  ]);
  expect(answer.spans[1]).toMatchObject({ output: 'run 3000', offset: 4 });
  expect(answer).toMatchObject({ truncated: false, changes: 3, statusSinceMs: startMs + 9_000, offset: 7 });
});

test('the uptime is computed up to now', async () => {
  const { upMs, knownMs, untilMs } = await historyOf(flapping())({ check: 'http' });
  expect(untilMs - startMs).toBe(3_600_000);
  expect(knownMs).toBe(3_600_000 - 2_000);
  expect(upMs).toBe(knownMs - 5_000);
});

test("history of a node has the leader's times", async () => {
  const { spans } = await historyOf(flapping())({});
  expect(spans.map((span) => span.status)).toEqual(['alive', 'failed', 'alive']);
  expect(spans[1]!.toMs! - spans[1]!.fromMs).toBe(1_000);
});

test('a span that began before the requested time is included', async () => {
  const answer = await historyOf(flapping())({ check: 'http', sinceMs: startMs + 5_000 });
  expect(answer.spans.map(({ status, fromMs, offset }) => [status, fromMs - startMs, offset])).toEqual([
    ['critical', 5_000, 4],
    ['passing', 9_000, 7],
  ]);
  expect(answer.spans[0]!.output).toBe('run 3000');
  expect(answer).toMatchObject({ changes: 1, truncated: false });
});

test('the time of the last change is returned also when it is older than the query', async () => {
  const sinceMs = startMs + 100_000;
  const answer = await historyOf(flapping())({ check: 'http', sinceMs });
  expect(answer.spans).toMatchObject([{ status: 'passing', fromMs: sinceMs, toMs: null, offset: 7 }]);
  expect(answer).toMatchObject({ changes: 0, statusSinceMs: startMs + 9_000 });
});

test.each([
  ['a day ahead', 86_400_000],
  ['a day behind', -86_400_000],
])("critical time is counted when the agent's clock is %s", async (_, offMs) => {
  const harness = new FsmHarness();
  harness.alive('web-1');
  const record = (revision: number, agoMs: number) => ({
    ...turned(revision, 'http', revision === 2 ? 'critical' : 'passing'),
    observedAtMs: harness.timeMs + offMs - agoMs,
    ageMs: agoMs,
  });
  harness.timeMs = startMs + 600_000;
  // The agent could not reach a server for five minutes.
  harness.journal('web-1', [{ ...put(1, checkOf('http')), ageMs: 599_000 }, record(2, 300_000)]);
  harness.timeMs = startMs + 1_200_000;
  harness.journal('web-1', [record(3, 0)]);
  const answer = await historyOf(harness)({ check: 'http' });
  expect(answer.knownMs - answer.upMs).toBe(900_000);
});

test('after a trim the status before the next change is known', async () => {
  const harness = flapping();
  const firstKept = harness.events[4]!;
  const answer = await historyOf(harness, firstKept.Offset)({ check: 'http', sinceMs: startMs });
  expect(answer.spans.map((span) => span.status)).toEqual(['unknown', 'critical', 'passing']);
  expect(answer.spans[0]).toMatchObject({ fromMs: Date.parse(firstKept.Time), offset: 0 });
  expect(answer.truncated).toBe(true);
});

test('when the last change was trimmed, the catalog has the status', async () => {
  const harness = flapping();
  const answer = await historyOf(harness, harness.events.length + 1)({ check: 'disk' });
  const { lastChange } = harness.fsm.state.catalog.check('web-1', 'disk')!;
  const fromMs = Date.parse(lastChange);
  expect(answer.spans).toMatchObject([{ status: 'passing', fromMs, toMs: null, offset: 0 }]);
  expect(answer.statusSinceMs).toBe(fromMs);
});

test('removing a service ends the history of its checks', async () => {
  const harness = new FsmHarness();
  harness.alive('web-1');
  const shop = { kind: 'service.put', observedAtMs: startMs, service: serviceOf('shop') } as const;
  const check = put(1, checkOf('http', { serviceId: 'shop' }));
  harness.timeMs = startMs + 60_000;
  harness.journal('web-1', [
    { ...shop, revision: 1 },
    { ...check, revision: 2 },
    { kind: 'service.remove', revision: 3, observedAtMs: startMs + 60_000, service: 'shop' },
  ]);
  const gone = await historyOf(harness)({ check: 'http' });
  expect(gone.spans.map(({ status, fromMs }) => [status, fromMs - startMs])).toEqual([
    ['passing', 1],
    ['', 60_000],
  ]);
  expect(gone.knownMs).toBe(60_000 - 1);
  harness.timeMs = startMs + 90_000;
  harness.journal('web-1', [
    { ...shop, revision: 4 },
    { ...check, revision: 5, observedAtMs: startMs + 90_000 },
  ]);
  const back = await historyOf(harness)({ check: 'http' });
  expect(back.spans.map(({ status, fromMs }) => [status, fromMs - startMs])).toEqual([
    ['passing', 1],
    ['', 60_000],
    ['passing', 90_000],
  ]);
});

test('a status from a restored snapshot begins at the restore', async () => {
  const harness = flapping();
  const { state } = harness.fsm;
  const restoredMs = startMs + 600_000;
  const gap = { from: 8, to: 9, reason: 'a snapshot was restored', time: new Date(restoredMs).toISOString() };
  state.events.gaps = [gap];
  state.catalog.putCheck({ ...state.catalog.check('web-1', 'http')!, status: 'warning' });
  const answer = await historyOf(harness)({ check: 'http' });
  expect(answer.spans.at(-1)).toMatchObject({ status: 'warning', fromMs: restoredMs, toMs: null });
  expect(answer.statusSinceMs).toBe(restoredMs);
  const sinceMs = restoredMs + 1;
  const later = await historyOf(harness)({ check: 'http', sinceMs });
  expect(later.spans).toMatchObject([{ status: 'warning', fromMs: sinceMs }]);
  expect((await historyOf(harness)({ check: 'disk' })).spans.at(-1)!.fromMs).toBeLessThan(restoredMs);
});

test('the checks of a node that left are gone', async () => {
  const harness = flapping();
  harness.commit({ kind: 'node.left', v: 1, node: 'web-1', life: 2, cause: 'leave' });
  expect((await historyOf(harness)({ check: 'http' })).spans.at(-1)).toMatchObject({
    status: '',
    toMs: null,
  });
});

test('an unknown node has no history', async () => {
  const answer = await historyOf(flapping())({ node: 'nobody' });
  expect(answer).toMatchObject({ spans: [], changes: 0, knownMs: 0, statusSinceMs: null });
});

test('a late absence counts at its own time, and periods without a leader are listed', async () => {
  const harness = new FsmHarness();
  harness.alive('web-1');
  const failedMs = startMs + 20_000;
  const returnedMs = startMs + 50_000;
  harness.timeMs = startMs + 60_000;
  const server = { node: 's1', nodeId: 'id-s1' };
  const leaderlessSinceMs = startMs + 10_000;
  harness.commit({ kind: 'leader.elected', v: 1, ...server, term: 2, leaderlessSinceMs });
  const absence = {
    node: 'web-1',
    nodeId: 'id-web-1',
    state: 'failed' as const,
    goneWallMs: failedMs,
    returnedWallMs: returnedMs,
    evidence: null,
  };
  harness.commit({ kind: 'node.absence', v: 1, ...absence });
  harness.commit({ kind: 'leader.elected', v: 1, ...server, term: 3, leaderlessSinceMs: harness.timeMs });
  const answer = await historyOf(harness)({});
  expect(answer.spans.map(({ status, fromMs }) => [status, fromMs]).slice(1)).toEqual([
    ['failed', failedMs],
    ['alive', returnedMs],
  ]);
  expect(answer.knownMs - answer.upMs).toBe(30_000);
  expect(answer.leaderless).toEqual([{ fromMs: leaderlessSinceMs, toMs: startMs + 61_000 }]);
});

test('an event from a leader whose clock was ahead does not hide later failures', async () => {
  const harness = new FsmHarness();
  harness.timeMs = startMs + 40 * 86_400_000;
  harness.alive('web-1');
  harness.timeMs = startMs + 1_799_000;
  harness.failed('web-1');
  const { upMs, knownMs } = await historyOf(harness)({});
  expect(knownMs - upMs).toBe(1_800_000);
});

test('an event from a clock that was ahead hides no failure after its time has passed', async () => {
  const harness = new FsmHarness();
  const hourMs = 3_600_000;
  // Three hours ahead.
  harness.timeMs = startMs - 7 * hourMs;
  harness.alive('web-1');
  Object.assign(harness, { timeMs: startMs - 9 * hourMs, elapsedMs: hourMs });
  harness.failed('web-1');
  Object.assign(harness, { timeMs: startMs - 8 * hourMs, elapsedMs: 2 * hourMs });
  harness.alive('web-1');
  harness.elapsedMs = 11 * hourMs;
  const { upMs, knownMs } = await historyOf(harness)({});
  expect(knownMs - upMs).toBe(hourMs);
});

test('a check is unknown, not passing, while its node is failed', async () => {
  const harness = new FsmHarness();
  harness.journal('web-1', [{ ...put(1, checkOf('http')), observedAtMs: startMs + 1_000 }]);
  harness.failed('web-1');
  expect(await historyOf(harness)({ check: 'http' })).toMatchObject({
    spans: [{ status: 'passing' }, { status: 'unknown', fromMs: startMs + 2_000, output: '' }],
    statusSinceMs: startMs + 2_000,
    knownMs: 1_000,
  });
});
