import { expect, test } from 'vitest';
import type { HistoryQuery } from '../../../proto/rpc/rpc.ts';
import { History } from '../../../server/events/history.ts';
import { lostGap } from '../../../server/state/fsm/offset-gaps.ts';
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
    now: () => ({ wallMs: ports.clock.wallMs(), clusterMs: harness.clusterMs, leaderlessSinceWallMs: null }),
  });
  return (query) => history.read({ node: 'web-1', check: '', sinceWallMs: 0, ...query });
}

function flapping(): FsmHarness {
  const harness = new FsmHarness();
  harness.alive('web-1');
  harness.wallMs = startMs + 2_000;
  harness.journal(
    'web-1',
    [put(1_000, checkOf('http')), put(2_000, checkOf('disk')), turned(3_000, 'http', 'critical')].map(
      (record, i) => ({ ...record, revision: i + 1 }),
    ),
  );
  harness.failed('web-1');
  harness.alive('web-1');
  harness.wallMs = startMs + 8_000;
  harness.journal('web-1', [{ ...turned(9_000, 'http', 'passing'), revision: 4 }]);
  return harness;
}

test("history of a check has the agent's times and no other checks", async () => {
  const answer = await historyOf(flapping())({ check: 'http' });
  const seen = answer.spans.map(({ status, fromWallMs, toWallMs }) => [
    status,
    fromWallMs - startMs,
    toWallMs && toWallMs - startMs,
  ]);
  expect(seen).toEqual([
    ['passing', 1_000, 3_000],
    ['critical', 3_000, 4_000],
    ['unknown', 4_000, 5_000],
    ['critical', 5_000, 9_000],
    ['passing', 9_000, null],
  ]);
  expect(answer.spans[1]).toMatchObject({ output: 'run 3000', offset: 4 });
  expect(answer).toMatchObject({
    truncated: false,
    changes: 3,
    statusSinceWallMs: startMs + 9_000,
    offset: 7,
  });
});

test('the uptime is computed up to now', async () => {
  const { upMs, knownMs, untilWallMs } = await historyOf(flapping())({ check: 'http' });
  expect(untilWallMs - startMs).toBe(3_600_000);
  expect(knownMs).toBe(3_600_000 - 2_000);
  expect(upMs).toBe(knownMs - 5_000);
});

test("history of a node has the leader's times", async () => {
  const { spans } = await historyOf(flapping())({});
  expect(spans.map((span) => span.status)).toEqual(['alive', 'failed', 'alive']);
  expect(spans[1]!.toWallMs! - spans[1]!.fromWallMs).toBe(1_000);
});

test('a span that began before the requested time is included', async () => {
  const answer = await historyOf(flapping())({ check: 'http', sinceWallMs: startMs + 5_000 });
  expect(
    answer.spans.map(({ status, fromWallMs, offset }) => [status, fromWallMs - startMs, offset]),
  ).toEqual([
    ['critical', 5_000, 4],
    ['passing', 9_000, 7],
  ]);
  expect(answer.spans[0]!.output).toBe('run 3000');
  expect(answer).toMatchObject({ changes: 1, truncated: false });
});

test('the time of the last change is returned also when it is older than the query', async () => {
  const sinceWallMs = startMs + 100_000;
  const answer = await historyOf(flapping())({ check: 'http', sinceWallMs });
  expect(answer.spans).toMatchObject([
    { status: 'passing', fromWallMs: sinceWallMs, toWallMs: null, offset: 7 },
  ]);
  expect(answer).toMatchObject({ changes: 0, statusSinceWallMs: startMs + 9_000 });
});

test.each([
  ['a day ahead', 86_400_000],
  ['a day behind', -86_400_000],
])("critical time is counted when the agent's clock is %s", async (_, offMs) => {
  const harness = new FsmHarness();
  harness.alive('web-1');
  const record = (revision: number, agoMs: number) => ({
    ...turned(revision, 'http', revision === 2 ? 'critical' : 'passing'),
    observedAtWallMs: harness.wallMs + offMs - agoMs,
    ageMs: agoMs,
  });
  harness.wallMs = startMs + 600_000;
  // The agent could not reach a server for five minutes.
  harness.journal('web-1', [{ ...put(1, checkOf('http')), ageMs: 599_000 }, record(2, 300_000)]);
  harness.wallMs = startMs + 1_200_000;
  harness.journal('web-1', [record(3, 0)]);
  const answer = await historyOf(harness)({ check: 'http' });
  expect(answer.knownMs - answer.upMs).toBe(900_000);
});

test('after a trim the status before the next change is known', async () => {
  const harness = flapping();
  const firstKept = harness.events.find(({ Kind }) => Kind === 'node.failed')!;
  const answer = await historyOf(harness, firstKept.Offset)({ check: 'http', sinceWallMs: startMs });
  expect(answer.spans.map((span) => span.status)).toEqual(['unknown', 'critical', 'passing']);
  expect(answer.spans[0]).toMatchObject({ fromWallMs: Date.parse(firstKept.Time), offset: 0 });
  expect(answer.truncated).toBe(true);
});

test('when the last change was trimmed, the catalog has the status', async () => {
  const harness = flapping();
  const answer = await historyOf(harness, harness.log.length + 1)({ check: 'disk' });
  const { lastChange } = harness.fsm.state.catalog.check('web-1', 'disk')!;
  const fromWallMs = Date.parse(lastChange);
  expect(answer.spans).toMatchObject([{ status: 'passing', fromWallMs, toWallMs: null, offset: 0 }]);
  expect(answer.statusSinceWallMs).toBe(fromWallMs);
});

test('removing a service ends the history of its checks', async () => {
  const harness = new FsmHarness();
  harness.alive('web-1');
  const shop = { kind: 'service.put', observedAtWallMs: startMs, service: serviceOf('shop') } as const;
  const check = put(1, checkOf('http', { serviceId: 'shop' }));
  harness.wallMs = startMs + 60_000;
  harness.journal('web-1', [
    { ...shop, revision: 1 },
    { ...check, revision: 2 },
    { kind: 'service.remove', revision: 3, observedAtWallMs: startMs + 60_000, service: 'shop' },
  ]);
  const gone = await historyOf(harness)({ check: 'http' });
  expect(gone.spans.map(({ status, fromWallMs }) => [status, fromWallMs - startMs])).toEqual([
    ['passing', 1],
    ['', 60_000],
  ]);
  expect(gone.knownMs).toBe(60_000 - 1);
  harness.wallMs = startMs + 90_000;
  harness.journal('web-1', [
    { ...shop, revision: 4 },
    { ...check, revision: 5, observedAtWallMs: startMs + 90_000 },
  ]);
  const back = await historyOf(harness)({ check: 'http' });
  expect(back.spans.map(({ status, fromWallMs }) => [status, fromWallMs - startMs])).toEqual([
    ['passing', 1],
    ['', 60_000],
    ['passing', 90_000],
  ]);
});

test('a status from a restored snapshot begins at the restore', async () => {
  const harness = flapping();
  const { state } = harness.fsm;
  const restoredMs = startMs + 600_000;
  const gap = {
    from: 14,
    to: 15,
    reason: 'a snapshot was restored',
    time: new Date(restoredMs).toISOString(),
  };
  state.events.gaps = [gap];
  state.catalog.putCheck({ ...state.catalog.check('web-1', 'http')!, status: 'warning' });
  const answer = await historyOf(harness)({ check: 'http' });
  expect(answer.spans.at(-1)).toMatchObject({ status: 'warning', fromWallMs: restoredMs, toWallMs: null });
  expect(answer.statusSinceWallMs).toBe(restoredMs);
  const sinceWallMs = restoredMs + 1;
  const later = await historyOf(harness)({ check: 'http', sinceWallMs });
  expect(later.spans).toMatchObject([{ status: 'warning', fromWallMs: sinceWallMs }]);
  expect((await historyOf(harness)({ check: 'disk' })).spans.at(-1)!.fromWallMs).toBeLessThan(restoredMs);
});

test('a status whose event was lost begins when the check changed, not when the loss was found', async () => {
  const harness = flapping();
  const { state } = harness.fsm;
  const timeAt = (ms: number) => new Date(startMs + ms).toISOString();
  const row = state.catalog.check('web-1', 'http')!;
  state.catalog.putCheck({ ...row, status: 'warning', lastChange: timeAt(20_000) });
  const lost = lostGap({ from: 16, to: 17 }, timeAt(900_000));
  state.events.gaps = [lost];
  expect((await historyOf(harness)({ check: 'http' })).statusSinceWallMs).toBe(startMs + 20_000);
  state.events.gaps = [{ from: 14, to: 15, reason: 'a snapshot was restored', time: timeAt(600_000) }, lost];
  expect((await historyOf(harness)({ check: 'http' })).statusSinceWallMs).toBe(startMs + 600_000);
});

test('the checks of a node that left are gone', async () => {
  const harness = flapping();
  harness.commit({ kind: 'node.left', node: 'web-1', life: 2, cause: 'leave' });
  expect((await historyOf(harness)({ check: 'http' })).spans.at(-1)).toMatchObject({
    status: '',
    toWallMs: null,
  });
});

test('an unknown node has no history', async () => {
  const answer = await historyOf(flapping())({ node: 'nobody' });
  expect(answer).toMatchObject({ spans: [], changes: 0, knownMs: 0, statusSinceWallMs: null });
});

test('a late absence counts at its own time, and periods without a leader are listed', async () => {
  const harness = new FsmHarness();
  harness.alive('web-1');
  const failedMs = startMs + 20_000;
  const returnedWallMs = startMs + 50_000;
  harness.wallMs = startMs + 60_000;
  const server = { node: 's1', nodeId: 'id-s1' };
  const leaderlessSinceWallMs = startMs + 10_000;
  harness.commit({ kind: 'leader.elected', ...server, term: 2, leaderlessSinceWallMs });
  const absence = {
    node: 'web-1',
    nodeId: 'id-web-1',
    state: 'failed' as const,
    goneWallMs: failedMs,
    returnedWallMs,
    evidence: null,
  };
  harness.commit({ kind: 'node.absence', ...absence });
  harness.commit({ kind: 'leader.elected', ...server, term: 3, leaderlessSinceWallMs: harness.wallMs });
  const answer = await historyOf(harness)({});
  expect(answer.spans.map(({ status, fromWallMs }) => [status, fromWallMs]).slice(1)).toEqual([
    ['failed', failedMs],
    ['alive', returnedWallMs],
  ]);
  expect(answer.knownMs - answer.upMs).toBe(30_000);
  expect(answer.leaderless).toEqual([{ fromWallMs: leaderlessSinceWallMs, toWallMs: startMs + 61_000 }]);
});

test('an event from a leader whose clock was ahead does not hide later failures', async () => {
  const harness = new FsmHarness();
  harness.wallMs = startMs + 40 * 86_400_000;
  harness.alive('web-1');
  harness.wallMs = startMs + 1_799_000;
  harness.failed('web-1');
  const { upMs, knownMs } = await historyOf(harness)({});
  expect(knownMs - upMs).toBe(1_800_000);
});

test('an event from a clock that was ahead hides no failure after its time has passed', async () => {
  const harness = new FsmHarness();
  const hourMs = 3_600_000;
  // Three hours ahead.
  harness.wallMs = startMs - 7 * hourMs;
  harness.alive('web-1');
  Object.assign(harness, { wallMs: startMs - 9 * hourMs, clusterMs: hourMs });
  harness.failed('web-1');
  Object.assign(harness, { wallMs: startMs - 8 * hourMs, clusterMs: 2 * hourMs });
  harness.alive('web-1');
  harness.clusterMs = 11 * hourMs;
  const { upMs, knownMs } = await historyOf(harness)({});
  expect(knownMs - upMs).toBe(hourMs);
});

test('a check is unknown, not passing, while its node is failed', async () => {
  const harness = new FsmHarness();
  harness.journal('web-1', [{ ...put(1, checkOf('http')), observedAtWallMs: startMs + 1_000 }]);
  harness.failed('web-1');
  expect(await historyOf(harness)({ check: 'http' })).toMatchObject({
    spans: [{ status: 'passing' }, { status: 'unknown', fromWallMs: startMs + 2_000, output: '' }],
    statusSinceWallMs: startMs + 2_000,
    knownMs: 1_000,
  });
});

test.each([
  ['', 'failed'],
  ['http', 'unknown'],
])('the history of "%s" says that the time of an unseen failure is an estimate', async (check, expected) => {
  const harness = flapping();
  const estimate = { earliestWallMs: harness.wallMs, latestWallMs: harness.wallMs + 1_000 };
  harness.commit({ kind: 'node.failed', node: 'web-1', life: 2, evidence: null, estimate });
  const { spans } = await historyOf(harness)({ check });
  expect(spans.filter(({ isEstimated }) => isEstimated)).toEqual([spans.at(-1)]);
  expect(spans.at(-1)!.status).toBe(expected);
});
