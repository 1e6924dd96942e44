import { expect, test } from 'vitest';
import { type CheckTypes, passing, type RunContext } from '../../checks/types/check-type.ts';
import { accessFiles } from '../../checks/types/timeout.ts';
import { VirtualClock } from '../sim/machine/clock.ts';
import { VirtualProcess } from '../sim/machine/process.ts';
import { define, every10s, FakeCheckTypes, host } from './fakes.ts';

test('a check runs within two seconds, then once per interval; only changes of the status are reported', async () => {
  const { clock, checkTypes, runner, changeTexts } = host();
  runner.put(every10s());
  expect(runner.view('web')).toMatchObject({ status: 'pending', result: null, output: '' });
  await clock.settleFor(2_000);
  expect(checkTypes.starts).toHaveLength(1);
  await clock.settleFor(70_000);
  const starts = checkTypes.startsOf('web');
  const gaps = starts.slice(2).map((start, index) => Math.round(start - starts[index + 1]!));
  expect(gaps.slice(0, 5)).toEqual([10_000, 10_000, 10_000, 10_000, 10_000]);
  expect(changeTexts()).toEqual(['web: pending → passing (check)']);
});

test('a failure is reported with its output and time, a new output without a change of the status is not', async () => {
  const { clock, checkTypes, runner, changes } = host();
  runner.put(every10s());
  await clock.settleFor(15_000);
  checkTypes.output = 'still fine';
  await clock.settleFor(10_000);
  checkTypes.status = 'critical';
  checkTypes.output = 'refused';
  await clock.settleFor(10_000);
  expect(changes).toHaveLength(2);
  expect(changes[1]).toMatchObject({ from: 'passing', to: 'critical', output: 'refused', cause: 'check' });
  const view = runner.view('web')!;
  expect(view).toMatchObject({
    output: 'refused',
    changedWallMs: changes[1]!.wallMs,
  });
  checkTypes.output = 'refused again';
  await clock.settleFor(10_000);
  expect(runner.view('web')).toMatchObject({ output: 'refused again', changedWallMs: view.changedWallMs });
});

test('the memory of a check survives a restart and a new definition, but not its removal', async () => {
  const run = async (_spec: unknown, { memory }: RunContext) => {
    memory!.set('runs', Number(memory!.get('runs') ?? 0) + 1);
    return passing(`run ${memory!.get('runs')}`);
  };
  const checkTypes: CheckTypes = { classOf: () => 'host', load: async () => ({ run }) };
  const [before, after] = [host({ checkTypes }).runner, host({ checkTypes }).runner];
  before.put(every10s());
  await before.runNow('web');
  after.restore(JSON.parse(JSON.stringify(before.save())));
  after.put(every10s({ timeout: '1s' }));
  expect(await after.runNow('web')).toMatchObject({ output: 'run 2' });
  after.remove('web');
  after.put(every10s());
  expect(await after.runNow('web')).toMatchObject({ output: 'run 1' });
});

test('a run that has waited for its files counts against the limit again', async () => {
  const sleep = (ms: number) => new Promise<void>((resolve) => clock.after(ms, resolve));
  let started = 0;
  const run = async (_spec: unknown, context: RunContext) => {
    started++;
    await accessFiles(clock, context, () => sleep(300));
    await sleep(2_000);
    return passing('');
  };
  const checkTypes: CheckTypes = { classOf: () => 'host', load: async () => ({ run }) };
  const clock = new VirtualClock();
  const { runner } = host({ checkTypes, clock });
  for (let at = 0; at < 64; at++) {
    runner.put(every10s({ id: `c${at}`, interval: '1h' }));
    void runner.runNow(`c${at}`);
  }
  // The limit is 16. While the first 16 runs wait for their files, 16 more start.
  await clock.settleFor(2_000);
  expect(started).toBe(32);
  await clock.settleFor(10_000);
  expect(started).toBeGreaterThanOrEqual(64);
});

test('an inconclusive result makes a new check passing, but ends no failure', async () => {
  const { clock, checkTypes, runner, changeTexts } = host();
  runner.put(every10s());
  for (const [status, isInconclusive] of [
    ['passing', true],
    ['critical', false],
    ['passing', true],
  ] as const) {
    Object.assign(checkTypes, { status, isInconclusive });
    await clock.settleFor(15_000);
  }
  expect(changeTexts()).toEqual(['web: pending → passing (check)', 'web: passing → critical (check)']);
});

test.each(['passing', 'warning', 'critical'] as const)(
  'a %s check does not become stale while its results are inconclusive',
  async (status) => {
    const { clock, checkTypes, runner, changeTexts } = host();
    checkTypes.status = status;
    runner.put(every10s());
    await clock.settleFor(15_000);
    Object.assign(checkTypes, { status: 'passing', isInconclusive: true });
    await clock.settleFor(600_000);
    expect(changeTexts()).toEqual([`web: pending → ${status} (check)`]);
  },
);

test('a run that takes longer than its interval does not overlap with the next one', async () => {
  const { clock, checkTypes, runner } = host();
  checkTypes.tookMs = 25_000;
  runner.put(every10s({ timeout: '60s' }));
  await clock.settleFor(120_000);
  expect(checkTypes.runningMax).toBe(1);
  expect(checkTypes.starts.length).toBeGreaterThanOrEqual(4);
});

test('runs above the concurrency limits wait, and none is lost', async () => {
  const limits = { process: 1, ping: 1, network: 2, host: 1 };
  const { clock, checkTypes, runner } = host({ limits });
  checkTypes.tookMs = 300;
  for (let i = 0; i < 20; i++) runner.put(every10s({ id: `c${i}` }));
  await clock.settleFor(4_000);
  expect(checkTypes.runningMax).toBe(2);
  expect(new Set(checkTypes.starts.map((start) => start.id)).size).toBe(20);
});

test('adding an unchanged definition again does not move the next run', async () => {
  const { clock, checkTypes, runner } = host();
  runner.put(every10s());
  await clock.settleFor(25_000);
  const before = checkTypes.startsOf('web');
  expect(runner.put(every10s())).toBe('unchanged');
  await clock.settleFor(20_000);
  const gaps = checkTypes
    .startsOf('web')
    .slice(-3)
    .map((start, index, all) => (index === 0 ? 0 : start - all[index - 1]!));
  expect(before.length).toBeGreaterThan(1);
  expect(gaps.slice(1).map(Math.round)).toEqual([10_000, 10_000]);
});

test('a changed definition keeps the status until its next result, which counts at once', async () => {
  const { clock, checkTypes, runner, changeTexts } = host();
  checkTypes.status = 'critical';
  runner.put(every10s());
  await clock.settleFor(3_000);
  expect(runner.put(every10s({ timeout: '3s', success_before_passing: 3 }))).toBe('replaced');
  expect(runner.view('web')!.status).toBe('critical');
  checkTypes.status = 'passing';
  await clock.settleFor(3_000);
  expect(changeTexts()).toEqual(['web: pending → critical (check)', 'web: critical → passing (check)']);
});

test('a replaced check starts when its old run has ended', async () => {
  const { clock, checkTypes, runner } = host();
  checkTypes.tookMs = 5_000;
  runner.put(every10s());
  await clock.settleFor(2_500);
  expect(checkTypes.runningNow).toBe(1);
  runner.put(every10s({ timeout: '3s' }));
  await clock.settleFor(10_000);
  expect(checkTypes.aborted).toEqual(['web']);
  expect(checkTypes.runningMax).toBe(1);
});

test('the run of a removed check is aborted and not reported', async () => {
  const { clock, checkTypes, runner, changeTexts } = host();
  checkTypes.tookMs = 5_000;
  runner.put(every10s());
  await clock.settleFor(2_500);
  expect(runner.remove('web')).toBe(true);
  expect(runner.remove('web')).toBe(false);
  await clock.settleFor(60_000);
  expect(checkTypes.runningNow).toBe(0);
  expect(checkTypes.starts).toHaveLength(1);
  expect(changeTexts()).toEqual([]);
});

test('runNow starts a run or joins the active one, and the schedule continues', async () => {
  const { clock, checkTypes, runner } = host();
  runner.put(every10s());
  await clock.settleFor(25_000);
  const count = checkTypes.starts.length;
  const [first, second] = [runner.runNow('web'), runner.runNow('web')];
  await clock.settleFor(100);
  expect(await first).toMatchObject({ status: 'passing' });
  expect(await second).toBe(await first);
  expect(checkTypes.starts).toHaveLength(count + 1);
  await clock.settleFor(30_000);
  expect(checkTypes.starts.length).toBeGreaterThan(count + 2);
  expect(await runner.runNow('nope')).toBeNull();
});

test("a TTL check without an update expires with Consul's text, and an update restarts the time", async () => {
  const { clock, runner, changeTexts } = host();
  runner.put(define({ ttl: '10s' }));
  await clock.settleFor(11_000);
  expect(runner.view('web')).toMatchObject({ status: 'critical', output: 'TTL expired' });
  runner.setStatus('web', 'passing', 'was-fine', 'ttl');
  await clock.settleFor(9_000);
  runner.setStatus('web', 'passing', 'was-fine', 'ttl');
  await clock.settleFor(9_000);
  expect(runner.view('web')!.status).toBe('passing');
  await clock.settleFor(2_000);
  expect(runner.view('web')!.output).toBe('TTL expired (last output before timeout follows): was-fine');
  expect(changeTexts()).toEqual([
    'web: pending → critical (ttl)',
    'web: critical → passing (ttl)',
    'web: passing → critical (ttl)',
  ]);
});

test('a changed TTL counts from the last report', async () => {
  const { clock, runner } = host();
  runner.put(define({ ttl: '10s' }));
  runner.setStatus('web', 'passing', 'ok', 'ttl');
  await clock.settleFor(9_000);
  runner.put(define({ ttl: '20s' }));
  await clock.settleFor(10_000);
  expect(runner.view('web')!.status).toBe('passing');
  await clock.settleFor(2_000);
  expect(runner.view('web')!.status).toBe('critical');
});

test("a long output of a TTL update is truncated with Consul's text", () => {
  const { runner } = host({ outputBytesMax: 10 });
  runner.put(define({ ttl: '10s' }));
  runner.setStatus('web', 'warning', 'y'.repeat(30), 'ttl');
  expect(runner.view('web')!.output).toBe('yyyyyyyyyy ... (captured 10 of 30 bytes)');
});

test('a check becomes stale when its runs wait too long for a slot', async () => {
  const limits = { process: 1, ping: 1, network: 1, host: 1 };
  const { clock, checkTypes, runner, changeTexts } = host({ limits });
  runner.put(every10s({ timeout: '1s' }));
  await clock.settleFor(12_000);
  // Another check occupies the only slot.
  checkTypes.hanging.add('blocker');
  runner.put(every10s({ id: 'blocker', timeout: '1000s' }));
  await clock.settleFor(60_000);
  expect(changeTexts()).toEqual(['web: pending → passing (check)', 'web: passing → stale (stale)']);
});

test('a check type that never returns gives a critical result and frees its slot', async () => {
  const { clock, checkTypes, runner, changes } = host();
  checkTypes.hanging.add('web');
  runner.put(every10s({ timeout: '1s' }));
  await clock.settleFor(100_000);
  expect(changes[0]).toMatchObject({
    to: 'critical',
    output: expect.stringContaining('did not end after its timeout'),
  });
  expect(checkTypes.starts.length).toBeGreaterThan(1);
});

test('a check type that throws gives a critical result', async () => {
  const { clock, runner, changes } = host({
    checkTypes: { classOf: () => 'host', load: () => Promise.reject(new Error('no such module')) },
  });
  runner.put(every10s());
  await clock.settleFor(3_000);
  expect(changes[0]!.output).toBe('The check could not be run: no such module');
});

test('a restart keeps status, output and counters of a check', async () => {
  const before = host();
  before.checkTypes.status = 'critical';
  before.checkTypes.output = 'down';
  before.runner.put(every10s({ failures_before_critical: 3 }));
  await before.clock.settleFor(31_000);
  const saved = JSON.parse(JSON.stringify(before.runner.save()));
  const changedWallMs = before.changes[0]!.wallMs;

  const after = host();
  await after.clock.settleFor(35_000);
  after.runner.restore(saved);
  after.runner.put(every10s({ failures_before_critical: 3 }));
  expect(after.runner.view('web')).toMatchObject({
    status: 'critical',
    output: 'down',
    restored: true,
    changedWallMs,
    failures: saved[0].failures,
  });
  after.checkTypes.status = 'critical';
  await after.clock.settleFor(3_000);
  expect(after.runner.view('web')!.restored).toBe(false);
  expect(after.changeTexts()).toEqual([]);
});

test('after a long downtime a check is not stale before its first run', async () => {
  const before = host();
  before.runner.put(every10s());
  await before.clock.settleFor(5_000);
  const saved = before.runner.save();
  const after = host();
  await after.clock.settleFor(3_600_000);
  after.runner.restore(saved);
  after.runner.put(every10s());
  await after.clock.settleFor(30_000);
  expect(after.changeTexts()).toEqual([]);
});

test('a short TTL that expired while the agent was down gets one TTL as its grace time', async () => {
  const before = host();
  before.runner.put(define({ ttl: '10s' }));
  before.runner.setStatus('web', 'passing', 'ok', 'ttl');
  const saved = before.runner.save();

  const soon = host();
  soon.runner.restore(saved);
  soon.runner.put(define({ ttl: '10s' }));
  await soon.clock.settleFor(1_000);
  expect(soon.runner.view('web')).toMatchObject({ status: 'passing', output: 'ok' });

  const late = host();
  await late.clock.settleFor(60_000);
  late.runner.restore(saved);
  late.runner.put(define({ ttl: '10s' }));
  await late.clock.settleFor(9_999);
  expect(late.changeTexts()).toEqual([]);
  await late.clock.settleFor(1);
  expect(late.changeTexts()).toEqual(['web: passing → critical (ttl)']);
});

test('a check gets a new result although the wall clock was set back during a restart', async () => {
  const before = host();
  await before.clock.settleFor(600_000);
  before.runner.put(every10s());
  await before.clock.settleFor(3_000);
  const saved = before.runner.save();
  const after = host();
  after.runner.restore(saved);
  after.runner.put(every10s());
  after.checkTypes.hanging.add('web');
  await after.clock.settleFor(100_000);
  expect(after.changeTexts().at(-1)).toBe('web: passing → critical (check)');
});

test('a cron check runs at its time on each day', async () => {
  const { clock, checkTypes, runner } = host();
  runner.put(define({ args: ['backup'], cron: '30 3 * * *' }));
  await clock.settleFor(3 * 86_400_000);
  const hours = checkTypes.startsOf('web').map((at) => at / 3_600_000);
  expect(hours).toEqual([3.5, 27.5, 51.5]);
});

test('the runner runs aliases of other nodes, but not those of this node', async () => {
  const { clock, checkTypes, runner, changeTexts } = host();
  runner.put(define({ id: 'this-node-service', alias_service: 'db' }));
  runner.put(define({ id: 'this-node', alias_node: 'node-1' }));
  runner.put(define({ id: 'other-node', alias_node: 'node-2', alias_service: 'db' }));
  await clock.settleFor(3_000);
  expect(checkTypes.starts.map((start) => start.id)).toEqual(['other-node']);
  runner.setStatus('this-node-service', 'warning', 'Aliased check "db" failing: slow', 'check');
  expect(changeTexts()).toContain('this-node-service: pending → warning (check)');
});

test('stop aborts all runs and reports no more changes', async () => {
  const { clock, checkTypes, runner, changeTexts } = host();
  checkTypes.tookMs = 5_000;
  for (let i = 0; i < 5; i++) runner.put(every10s({ id: `c${i}` }));
  await clock.settleFor(2_000);
  await runner.stop();
  expect(checkTypes.runningNow).toBe(0);
  await clock.settleFor(60_000);
  expect(checkTypes.starts).toHaveLength(5);
  expect(changeTexts()).toEqual([]);
});

test('a check type that ignores the abort does not block the stop', async () => {
  const { clock, checkTypes, runner } = host();
  checkTypes.hanging.add('web');
  runner.put(every10s());
  await clock.settleFor(2_000);
  let stopped = false;
  void runner.stop().then(() => {
    stopped = true;
  });
  await clock.settleFor(3_000);
  expect(stopped).toBe(true);
});

test('a check has the initial status of its definition until the first result', async () => {
  const { clock, checkTypes, runner, changeTexts } = host();
  checkTypes.status = 'critical';
  runner.put(every10s({ status: 'passing', failures_before_critical: 3 }));
  expect(runner.view('web')!.status).toBe('passing');
  await clock.settleFor(2_000);
  expect(changeTexts()).toEqual(['web: passing → critical (check)']);
});

test('a long output is truncated', async () => {
  const { clock, checkTypes, runner } = host({ outputBytesMax: 100 });
  checkTypes.output = 'x'.repeat(1e6);
  runner.put(every10s());
  await clock.settleFor(3_000);
  expect(runner.view('web')!.output.length).toBeLessThan(2_300);
});

test('changed output limits apply from the next result on', async () => {
  const { clock, checkTypes, runner, changes } = host();
  checkTypes.output = 'x'.repeat(5_000);
  runner.put(every10s());
  await clock.settleFor(3_000);
  runner.setOutputLimits({ bytesMax: 100, discard: false });
  await clock.settleFor(16_000);
  expect(runner.view('web')!.output.length).toBeLessThan(2_300);
  runner.setOutputLimits({ bytesMax: 100, discard: true });
  checkTypes.status = 'critical';
  await clock.settleFor(16_000);
  expect(changes.at(-1)).toMatchObject({ to: 'critical', output: '' });
});

test('timers and waiting runs do not accumulate in 24 virtual hours', async () => {
  const { clock, checkTypes, runner } = host();
  let timers = 0;
  const after = clock.after.bind(clock);
  clock.after = (delayMs, callback) => {
    timers++;
    let pending = true;
    const ended = () => {
      if (pending) timers--;
      pending = false;
    };
    const timer = after(delayMs, () => {
      ended();
      callback();
    });
    return {
      cancel: () => {
        ended();
        timer.cancel();
      },
    };
  };
  for (let i = 0; i < 8; i++) {
    runner.put(
      every10s({ id: `c${i}`, interval: '60s', retry_interval: '10s', failures_before_critical: 3 }),
    );
  }
  runner.put(define({ id: 'ttl', ttl: '90s' }));
  const hours: number[] = [];
  for (let hour = 0; hour < 24; hour++) {
    for (let minute = 0; minute < 60; minute++) {
      checkTypes.status = minute % 7 < 2 ? 'critical' : 'passing';
      if (minute % 3 > 0) runner.setStatus('ttl', 'passing', `minute ${minute}`, 'ttl');
      await clock.settleFor(60_000);
    }
    hours.push(timers);
  }
  expect(checkTypes.starts.length).toBeGreaterThan(24 * 60 * 8);
  // Each check has one timer for its next run and one for its expiry.
  expect(Math.max(...hours)).toBeLessThanOrEqual(2 * 9);
  expect(checkTypes.runningNow).toBe(0);
});

test('saved states contain no secrets of definitions', () => {
  const { runner } = host();
  runner.put(every10s({ id: 'door', http: 'http://127.0.0.1:1/?key=hunter2', tcp: '' }));
  const saved = JSON.stringify(runner.save());
  expect(saved).toContain('"door"');
  expect(saved).not.toContain('hunter2');
});

test('a paused agent does not expire a TTL check or mark a result as stale when it continues', async () => {
  const worldClock = new VirtualClock();
  const process = new VirtualProcess(worldClock);
  const { runner, changeTexts } = host({ clock: process, checkTypes: new FakeCheckTypes(process) });
  runner.put(define({ id: 'ttl', name: 'ttl', ttl: '10s' }));
  runner.setStatus('ttl', 'passing', 'ok', 'ttl');
  runner.put(every10s({ stale_after: 1 }));
  await worldClock.settleFor(8_000);
  process.pause();
  await worldClock.settleFor(9_000);
  // The client still sends updates; the request waits in the socket.
  process.deliver(() => runner.setStatus('ttl', 'passing', 'ok', 'ttl'));
  await worldClock.settleFor(60_000);
  process.resume();
  await worldClock.settleFor(9_000);
  expect(changeTexts()).toEqual(['ttl: pending → passing (ttl)', 'web: pending → passing (check)']);
  await worldClock.settleFor(3_000);
  expect(changeTexts().at(-1)).toBe('ttl: passing → critical (ttl)');
});

test('after a restart, changes have the time since then until the check passes', async () => {
  const before = host();
  before.runner.put(define({ ttl: '1m' }));
  before.runner.setStatus('web', 'passing', '', 'ttl');
  const { runner, clock, changes } = host();
  runner.restore(before.runner.save());
  runner.put(define({ ttl: '1m' }));
  await clock.settleFor(5_000);
  for (const status of ['critical', 'passing', 'critical'] as const)
    runner.setStatus('web', status, '', 'ttl');
  expect(changes.map(({ sinceRestartMs }) => sinceRestartMs)).toEqual([5_000, undefined, undefined]);
});

/** A runner that has restored the check `web` with this status. */
function restarted(source: Parameters<typeof define>[0], status: 'passing' | 'critical') {
  const before = host();
  before.runner.put(define(source));
  before.runner.setStatus('web', status, '', 'ttl');
  const after = host();
  after.runner.restore(before.runner.save());
  after.runner.put(define(source));
  return after;
}

test('a corrected status does not end the start period, and does not replace a result from after the restart', async () => {
  const { runner, clock, changes } = restarted({ ttl: '1m' }, 'critical');
  runner.correctSavedStatus('web', 'passing', 'ok');
  await clock.settleFor(5_000);
  runner.setStatus('web', 'critical', '', 'ttl');
  runner.correctSavedStatus('web', 'passing', 'ok');
  expect(changes).toMatchObject([{ to: 'passing' }, { to: 'critical', sinceRestartMs: 5_000 }]);
});

test('a saved status is also corrected after a new definition, but a result from before that definition is not', () => {
  const { runner } = restarted({ ttl: '1m' }, 'passing');
  runner.put(define({ ttl: '2m' }));
  runner.correctSavedStatus('web', 'critical', 'refused');
  expect(runner.view('web')!.status).toBe('critical');
  runner.setStatus('web', 'passing', '', 'ttl');
  runner.put(define({ ttl: '3m' }));
  runner.correctSavedStatus('web', 'critical', 'refused');
  expect(runner.view('web')!.status).toBe('passing');
});

test('the saved status of an alias is not corrected', () => {
  const { runner } = restarted({ alias_service: 'shop' }, 'critical');
  runner.correctSavedStatus('web', 'passing', 'ok');
  expect(runner.view('web')!.status).toBe('critical');
});

test('a first failure that has not reached failures_before_critical confirms a corrected status', async () => {
  const source = {
    tcp: 'localhost:80',
    interval: '10s',
    failures_before_critical: 3,
    failures_before_warning: 3,
  };
  const { runner, checkTypes, clock } = restarted(source, 'passing');
  checkTypes.status = 'critical';
  await clock.settleFor(12_000);
  expect(runner.view('web')).toMatchObject({ status: 'passing', result: 'critical' });
  runner.correctSavedStatus('web', 'critical', 'refused');
  expect(runner.view('web')!.status).toBe('critical');
});

test('a run that began without a link and fails is repeated, but only once', async () => {
  const { clock, checkTypes, runner } = host();
  runner.put(every10s({ interval: '24h' }));
  await clock.settleFor(3_000);
  Object.assign(checkTypes, { status: 'critical', tookMs: 10_000 });
  void runner.runNow('web');
  await clock.settleFor(5_000);
  for (const status of ['passing', 'critical']) {
    runner.afterOutage(0);
    await clock.settleFor(10_000);
    expect(runner.view('web')).toMatchObject({ status });
  }
});

test('after an outage, a check that has failed in it does not wait for a run that hangs', async () => {
  const { clock, checkTypes, runner } = host();
  checkTypes.status = 'critical';
  runner.put(every10s({ interval: '24h' }));
  await clock.settleFor(3_000);
  checkTypes.tookMs = 60_000;
  void runner.runNow('web');
  await clock.settleFor(1_000);
  runner.afterOutage(0);
  Object.assign(checkTypes, { status: 'passing', tookMs: 20 });
  await clock.settleFor(100);
  expect(runner.view('web')).toMatchObject({ status: 'passing' });
});

test('a check that last failed before an outage keeps its schedule', async () => {
  const { clock, checkTypes, runner } = host();
  checkTypes.status = 'critical';
  runner.put(every10s({ interval: '24h', start_period: '0s' }));
  await clock.settleFor(60_000);
  runner.afterOutage(30_000);
  await clock.settleFor(60_000);
  expect(checkTypes.starts).toHaveLength(1);
});

test.each([
  [{ interval: '5m', failures_before_critical: 2 }, 1],
  [{ interval: '1h', failures_before_critical: 5 }, 4],
  [{ interval: '5m', failures_before_critical: 2, success_before_passing: 3 }, 1],
  [{ interval: '5m', failures_before_critical: 3, start_period: '10s' }, 2],
])('a new check with %j whose first %i runs fail passes within its start period', async (keys, failures) => {
  const { clock, checkTypes, runner } = host();
  const definition = every10s(keys);
  checkTypes.status = 'critical';
  runner.put(definition);
  for (let ms = 0; ms < (definition.startPeriodMs ?? 60_000); ms += 10) {
    await clock.settleFor(10);
    if (checkTypes.starts.length - checkTypes.runningNow >= failures) checkTypes.status = 'passing';
  }
  expect(runner.view('web')!.status).toBe('passing');
});

test('the repeats of a failed first run end, and do not count as failures in a row', async () => {
  const { clock, checkTypes, runner } = host();
  checkTypes.status = 'critical';
  runner.put(every10s({ interval: '1h', failures_before_critical: 3 }));
  await clock.settleFor(20 * 60_000);
  expect(checkTypes.starts).toHaveLength(3);
  expect(runner.view('web')).toMatchObject({ status: 'critical', failures: 1 });
});
