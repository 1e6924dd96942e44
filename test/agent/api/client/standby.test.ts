/** Which of two subscribers handles an alert when one stops, hangs or fails. Runs with fake timers. */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { connect, type HandleAlertsOptions } from '../../../../agent/api/client/index.ts';
import { MemoryAgent } from './memory-agent.ts';

const second = 1_000;
const minute = 60 * second;

let agent: MemoryAgent;
/** Lines such as `a begins x`, for the subscriber `a` and the alert `x`. */
let told: string[];
let running: Array<{ stop(): void }>;

beforeEach(() => {
  vi.useFakeTimers();
  [agent, told, running] = [new MemoryAgent(), [], []];
});

afterEach(async () => {
  for (const each of running) each.stop();
  await pass(minute);
  vi.useRealTimers();
});

const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const fail = () => Promise.reject(new Error('no ticket'));

type Method = 'alerts' | 'events' | 'records' | 'handleAlerts';
type Work = (id: string, signal?: AbortSignal) => unknown;

async function start(
  name: string,
  method: Method,
  work: Work = () => {},
  { agents = ['one'], ...more }: HandleAlertsOptions & { agents?: string[] } = {},
) {
  const abort = new AbortController();
  const subscriber = { errors: [] as string[], opened: [] as string[], end: '', stop: () => abort.abort() };
  const client = connect(agents, {
    fetch: agent.fetch,
    onError: (message) => subscriber.errors.push(message),
    onOpen: (url) => subscriber.opened.push(url),
  });
  const options = { cursor: 'tickets', signal: abort.signal, ...more };
  const handle = async (id: string, signal?: AbortSignal) => {
    told.push(`${name} begins ${id}`);
    await work(id, signal);
    told.push(`${name} ends ${id}`);
  };
  const run = async () => {
    if (method === 'handleAlerts')
      return client.handleAlerts((alert, signal) => handle(alert.Evidence.ID, signal), options);
    for await (const record of client[method](options))
      if ('Kind' in record && record.Kind === 'alert.opened') await handle(record.Evidence.ID);
  };
  run().then(
    () => Object.assign(subscriber, { end: 'resolved' }),
    (error) => Object.assign(subscriber, { end: String(error) }),
  );
  running.push(subscriber);
  await pass(2 * second);
  return subscriber;
}

/**
 * Counts how often the timers of the client and of its agent fire. `vi.getTimerCount` would also count those of
 * connections that earlier files of this worker have left open. `vi.useRealTimers` ends the counting.
 */
function watchOwnTimers() {
  const timers = { fired: 0 };
  for (const name of ['setTimeout', 'setInterval'] as const) {
    const start = globalThis[name];
    const counting = (callback: (...args: unknown[]) => void, delayMs: number, ...args: unknown[]) => {
      const callers = new Error().stack!.split('\n').slice(2);
      const isOwn = callers.some((line) => line.includes('/agent/api/client/'));
      return start(() => {
        timers.fired += Number(isOwn);
        callback(...args);
      }, delayMs);
    };
    Object.assign(globalThis, { [name]: Object.assign(counting, start) });
  }
  return timers;
}

const handled = (name: string, ...ids: string[]) =>
  ids.flatMap((id) => [`${name} begins ${id}`, `${name} ends ${id}`]);

describe.each(['alerts', 'events', 'records', 'handleAlerts'] as const)('a stop of %s', (method) => {
  test('lets the running turn end, and the standby continues after its event', async () => {
    const a = await start('a', method, () => sleep(40 * second));
    await start('b', method);
    agent.open('x');
    agent.open('y');
    await pass(second);
    a.stop();
    await pass(30 * second);
    expect([told, a.end]).toEqual([['a begins x'], '']);
    await pass(20 * second);
    expect([told, a.end, a.errors]).toEqual([[...handled('a', 'x'), ...handled('b', 'y')], 'resolved', []]);
  });

  test('leaves the event to the standby if the running turn fails', async () => {
    const a = await start('a', method, () => sleep(20 * second).then(fail));
    await start('b', method);
    agent.open('x');
    await pass(second);
    a.stop();
    await pass(15 * second);
    expect(told).toEqual(['a begins x']);
    await pass(10 * second);
    expect(told).toEqual(['a begins x', ...handled('b', 'x')]);
    expect(a.end).toBe(method === 'handleAlerts' ? 'resolved' : 'Error: no ticket');
  });

  test('between two turns waits until the servers have stored the last offset', async () => {
    const a = await start('a', method);
    await start('b', method);
    for (const id of ['x', 'y']) {
      agent.open(id);
      await pass(10);
    }
    a.stop();
    await pass(20 * second);
    expect(told).toEqual(handled('a', 'x', 'y'));
  });

  test('leaves no timer that would keep the process running', async () => {
    const timers = watchOwnTimers();
    const both = [await start('a', method), await start('b', method)];
    agent.open('x');
    await pass(second);
    for (const each of both) each.stop();
    await pass(2 * second);
    const firedBefore = timers.fired;
    await pass(10 * minute);
    expect(firedBefore).toBeGreaterThan(0);
    expect([both.map(({ end }) => end), timers.fired]).toEqual([['resolved', 'resolved'], firedBefore]);
  });
});

test.each([
  [['x'], ['y', 'z']],
  [['x', 'y', 'z'], []],
])('a stop after %j of the alerts that were open at the start leaves %j to the standby', async (ofA, ofB) => {
  for (const id of [...ofA, ...ofB]) agent.open(id);
  const a = await start('a', 'alerts', (id) => id === ofA.at(-1) && sleep(20 * second));
  await start('b', 'alerts');
  a.stop();
  await pass(minute);
  expect([told, a.end]).toEqual([[...handled('a', ...ofA), ...handled('b', ...ofB)], 'resolved']);
});

describe.each(['alerts', 'events'] as const)('a turn of five minutes in %s', (method) => {
  const slowAtX = (id: string) => id === 'x' && sleep(8 * minute);

  test('loses the cursor to the standby, and the slow subscriber is then the standby', async () => {
    const a = await start('a', method, slowAtX);
    const b = await start('b', method);
    agent.open('x');
    agent.open('y');
    await pass(4.9 * minute);
    expect(told).toEqual(['a begins x']);
    await pass(0.2 * minute);
    expect(told.splice(0)).toEqual(['a begins x', ...handled('b', 'x', 'y')]);
    expect(a.errors).toEqual([
      'one event has taken 5 min, so another subscriber may take over the cursor tickets',
    ]);
    await pass(5 * minute);
    agent.open('z');
    await pass(minute);
    b.stop();
    await pass(minute);
    agent.open('last');
    await pass(minute);
    expect(told).toEqual(['a ends x', ...handled('b', 'z'), ...handled('a', 'last')]);
  });

  test('repeats nothing without a standby', async () => {
    await start('a', method, slowAtX);
    agent.open('x');
    const offset = agent.open('y');
    await pass(10 * minute);
    expect([told, agent.cursor]).toMatchObject([handled('a', 'x', 'y'), { offset, taken: true }]);
  });
});

test('many short turns, and a long time without events, keep the cursor', async () => {
  const a = await start('a', 'alerts', () => sleep(4 * minute));
  await start('b', 'alerts');
  for (const id of ['x', 'y', 'z']) agent.open(id);
  await pass(30 * minute);
  expect([told, a.errors, a.opened.length]).toEqual([handled('a', 'x', 'y', 'z'), [], 1]);
});

test('a turn that hangs at an alert that was open at the start loses the cursor too', async () => {
  agent.open('x');
  await start('a', 'alerts', () => new Promise(() => {}));
  await start('b', 'alerts');
  await pass(5.1 * minute);
  expect(told).toEqual(['a begins x', ...handled('b', 'x')]);
});

test('slow turns get through the alerts that were open at the start, each once', async () => {
  for (const id of ['x', 'y']) agent.open(id);
  await start('a', 'alerts', () => sleep(6 * minute));
  await pass(20 * minute);
  expect([told, agent.cursor?.pendingProblems]).toEqual([handled('a', 'x', 'y'), 0]);
});

describe('handleAlerts', () => {
  test('repeats a handler that throws, with growing pauses, while later alerts wait', async () => {
    let failures = 3;
    const a = await start('a', 'handleAlerts', () => failures-- > 0 && fail());
    const offset = agent.open('x');
    agent.open('y');
    await pass(6 * second);
    expect(told.splice(0)).toEqual(Array(3).fill('a begins x'));
    await pass(2 * second);
    expect(told).toEqual(handled('a', 'x', 'y'));
    expect(a.errors).toEqual([
      `event ${offset}: the handler failed (no ticket); retrying in 1 s, later events wait`,
      `event ${offset}: the handler failed (no ticket), 2 times in a row; retrying in 2 s, later events wait`,
      `event ${offset}: the handler failed (no ticket), 3 times in a row; retrying in 4 s, later events wait`,
    ]);
  });

  test('ends a pause at once for a stop', async () => {
    const a = await start('a', 'handleAlerts', fail);
    agent.open('x');
    await pass(70 * second);
    a.stop();
    await pass(second);
    expect([a.end, agent.cursor]).toMatchObject(['resolved', { lag: 1, taken: false }]);
  });

  test('aborts the signal at the timeout, and skips the alert after the last attempt', async () => {
    const signals: AbortSignal[] = [];
    const hangAtX: Work = (id, signal) => id === 'x' && new Promise(() => signals.push(signal!));
    const a = await start('a', 'handleAlerts', hangAtX, { timeout: '30s', attempts: 2 });
    const offset = agent.open('x');
    agent.open('y');
    await pass(40 * second);
    expect(signals.map(({ reason }) => reason?.name)).toEqual(['TimeoutError', undefined]);
    await pass(30 * second);
    expect(told).toEqual(['a begins x', 'a begins x', ...handled('a', 'y')]);
    expect(a.errors.at(-1)).toBe(
      `skipped event ${offset}: the handler did not end within 30 s, 2 times in a row`,
    );
  });

  test('does not abort the signal for a stop, but waits no longer than the timeout', async () => {
    let signal: AbortSignal | undefined;
    const a = await start('a', 'handleAlerts', (_id, given) => {
      signal = given;
      return new Promise(() => {});
    });
    agent.open('x');
    await pass(second);
    a.stop();
    await pass(50 * second);
    expect([signal?.aborted, a.end]).toEqual([false, '']);
    await pass(15 * second);
    expect([signal?.aborted, a.end, agent.cursor?.lag]).toEqual([true, 'resolved', 1]);
  });

  test('keeps the cursor for a call within a timeout of more than five minutes', async () => {
    await start('a', 'handleAlerts', () => sleep(20 * minute), { timeout: '30m' });
    await start('b', 'handleAlerts');
    agent.open('x');
    await pass(25 * minute);
    expect(told).toEqual(handled('a', 'x'));
  });

  test.each([
    ['fails at once', fail, {}],
    ['exceeds a long timeout', () => new Promise(() => {}), { timeout: '6m' }],
  ])('leaves an alert to the standby after five minutes if the handler %s', async (_, work, options) => {
    await start('a', 'handleAlerts', work, options);
    await start('b', 'handleAlerts');
    agent.open('x');
    await pass(4.9 * minute);
    expect(new Set(told)).toEqual(new Set(['a begins x']));
    await pass(15 * minute);
    expect(told.slice(told.indexOf('b begins x'))).toEqual(handled('b', 'x'));
  });

  test('does not acknowledge a gap before it has handled the alerts that opened in it', async () => {
    const a = await start('a', 'handleAlerts', fail);
    agent.openInGap('x');
    await pass(8 * minute);
    a.stop();
    await start('b', 'handleAlerts');
    await pass(minute);
    expect(told.filter((line) => line.startsWith('b'))).toEqual(handled('b', 'x'));
  });

  test('comes back to an alert that opened in a gap if there is no standby', async () => {
    const worksFromMs = Date.now() + 8 * minute;
    await start('a', 'handleAlerts', () => Date.now() < worksFromMs && fail());
    agent.openInGap('x');
    await pass(20 * minute);
    expect(told.filter((line) => line.includes('ends'))).toEqual(['a ends x']);
  });

  test.each(['before', 'after'])(
    'without a standby, counts the attempts of an alert from %s the start for longer than five minutes',
    async (when) => {
      const open = () => ['w', 'x', 'y'].map((id) => agent.open(id));
      if (when === 'before') open();
      await start('a', 'handleAlerts', (id) => id === 'x' && fail(), { attempts: 20 });
      if (when === 'after') open();
      await pass(30 * minute);
      expect(told).toEqual([...handled('a', 'w'), ...Array(20).fill('a begins x'), ...handled('a', 'y')]);
      expect(agent.cursor).toMatchObject({ lag: 0, pendingProblems: 0 });
    },
  );

  test.each([{ timeout: 30 }, { timeout: '0s' }, { attempts: -1 }, { attempts: '3' }, { retries: 3 }])(
    'refuses the option %j',
    async (options) => {
      const { end } = await start('a', 'handleAlerts', undefined, options as object);
      expect(end).toMatch(new RegExp(`^TypeError: .*"${Object.keys(options)}"`));
    },
  );
});

test('the active subscriber is told while there is no leader, and when there is one again', async () => {
  const a = await start('a', 'alerts');
  agent.withoutLeader.add('one');
  await pass(minute);
  expect([new Set(a.errors), a.opened]).toEqual([new Set(['http://one: No cluster leader']), ['http://one']]);
  expect(agent.cursor?.taken).toBe(true);
  agent.withoutLeader.clear();
  a.errors.length = 0;
  await pass(minute);
  agent.open('x');
  await pass(second);
  expect([a.errors, a.opened.length, told]).toEqual([[], 2, handled('a', 'x')]);
});

test('the active subscriber moves to an agent that has a leader', async () => {
  const a = await start('a', 'events', undefined, { agents: ['one', 'two'] });
  agent.withoutLeader.add('one');
  await pass(minute);
  expect([a.errors, a.opened]).toEqual([['http://one: No cluster leader'], ['http://one', 'http://two']]);
});
