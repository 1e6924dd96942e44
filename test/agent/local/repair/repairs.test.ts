/** When the agent allows an attempt of `rollcall repair`, and how the attempt ends. */
import { describe, expect, test } from 'vitest';
import type { CommandEnd } from '../../../../agent/local/repair/repairs.ts';
import type { ServiceState } from '../../../../agent/local/repair/start-periods.ts';
import type { ServiceDefinition } from '../../../../proto/schema/definitions.ts';
import { define, every10s } from '../../../checks/fakes.ts';
import { Host } from '../runtime-host.ts';

const limits = { attemptsMax: 3, windowMs: 15 * 60_000, timeoutMs: 60_000 };
const stopped: ServiceState = { state: 'stopped', ageMs: 0, isAutomatic: false };

interface Caller {
  /** Returns null if nobody reports the end of the command. */
  command?(): Partial<CommandEnd> | null | undefined;
  service?(): ServiceState | undefined;
  /** The units that the command restarts. */
  names?: readonly string[];
  /** Gets each reason for which there is no attempt. */
  details?: Set<string>;
}

/** Acts as `rollcall repair door --at-most 3/15m` for some minutes, and returns the number of attempts. */
async function repairFor(host: Host, minutes: number, caller: Caller = {}): Promise<number> {
  const { command, service = () => stopped, names = [], details } = caller;
  const stop = new AbortController();
  const { repairs } = host.runtime;
  let attempts = 0;
  void (async () => {
    while (!stop.signal.aborted) {
      const { attempt, detail } = await repairs.begin(
        'door',
        limits,
        { names, state: service() },
        stop.signal,
      );
      details?.add(detail);
      if (attempt === undefined) continue;
      attempts += 1;
      const end = command?.();
      if (end !== null) await repairs.end('door', { attempt, outcome: 'succeeded', output: '', ...end });
    }
  })();
  await host.clock.settleFor(minutes * 60_000);
  stop.abort();
  return attempts;
}

const healing = (host: Host): Caller => ({ command: () => void host.kinds.statusOf.set('door', 'passing') });

/** Returns a list that gets the text of each `repair.ended` of the running agent. */
function endsOf({ runtime }: Host): string[] {
  const texts: string[] = [];
  const record = runtime.record.bind(runtime);
  runtime.record = (draft) => {
    if (draft.kind === 'check.output' && draft.repair?.step === 'ended') texts.push(draft.repair.text);
    record(draft);
  };
  return texts;
}

/** Returns a host whose checks have worked for two minutes. */
async function working(
  checks = [every10s({ id: 'door' })],
  services: ServiceDefinition[] = [],
): Promise<Host> {
  const host = new Host();
  await host.start(checks, services);
  await host.clock.settleFor(120_000);
  return host;
}

/** Lets the checks fail, and runs the first of them. */
async function fail(host: Host, ...ids: string[]): Promise<void> {
  for (const id of ids) host.kinds.statusOf.set(id, 'critical');
  void host.runtime.services.running.runCheck(ids[0]!);
  await host.clock.settleFor(100);
}

test('a repair waits for the start period and for maintenance, and gives up at a limit that outlasts a crash', async () => {
  const host = new Host();
  host.kinds.status = 'critical';
  await host.start();
  expect(await repairFor(host, 0.9)).toBe(0);
  host.runtime.services.setMaintenance(null, true, 'kernel');
  expect(await repairFor(host, 5)).toBe(0);
  host.runtime.services.setMaintenance(null, false, '');
  const command = () => ({ outcome: 'exited with code 5', output: 'Starting\r\nUnit not found\n' });
  // The second caller must not cut the start of the service short.
  expect([
    await repairFor(host, 0.5),
    await repairFor(host, 0.3),
    await repairFor(host, 5, { command }),
  ]).toEqual([1, 0, 2]);
  const givenUp = {
    status: 'critical',
    output: `The repair has given up at its limit of 3 in 15 min
door is still critical. The repair tries again when the limit allows.
Last attempt: the command exited with code 5, and the check still fails; output: Starting / Unit not found`,
  };
  expect(host.row('door:repair')).toMatchObject(givenUp);
  host.crash();
  await host.start();
  expect(await repairFor(host, 5)).toBe(0);
  expect(host.row('door:repair')).toMatchObject(givenUp);
  expect(await repairFor(host, 6, healing(host))).toBe(1);
  expect(host.row('door:repair')).toMatchObject({
    status: 'warning',
    output: 'door has needed 4 repairs in 24 hours.',
  });
});

test('a repair waits for the end of a plan, also if the servers are gone and the agent has restarted', async () => {
  const host = new Host();
  host.plans = [{ isPlanned: true, untilWallMs: host.clock.wallMs() + 10 * 60_000 }];
  await host.start();
  expect(await repairFor(host, 2)).toBe(0);
  host.plans = null;
  host.kinds.status = 'critical';
  host.crash();
  await host.start();
  expect([await repairFor(host, 7.5), await repairFor(host, 1)]).toEqual([0, 1]);
});

test('a repair leaves alone what works again, and its warning ends a day after the attempts', async () => {
  const host = await working([every10s({ id: 'door', interval: '1h' })]);
  await fail(host, 'door');
  host.kinds.statusOf.clear();
  expect([host.row('door')!.status, await repairFor(host, 1)]).toEqual(['critical', 0]);
  for (const status of [undefined, undefined, 'warning']) {
    await fail(host, 'door');
    expect([await repairFor(host, 1, healing(host)), host.row('door:repair')?.status]).toEqual([1, status]);
  }
  await host.clock.settleFor(25 * 3_600_000);
  expect(host.row('door:repair')).toBeUndefined();
});

describe('parents', () => {
  const check = (id: string, ...depends_on: object[]) => every10s({ id, depends_on });
  /** An instance of the service `db`, with one check that has the same id. */
  const db = (id: string, keys = {}) =>
    ({
      ...{ id, name: 'db', tags: [], meta: {}, address: '', port: 0 },
      checks: [{ ...every10s({ id, interval: '1h', ...keys }), serviceId: id }],
    }) as unknown as ServiceDefinition;
  const onDb = [check('door', { service: 'db' })];
  const onA = check('door', { check: 'a' });
  const verdict = { down: '', harmless: [], hasNodeParents: false, verdictMs: 0 };
  const upElsewhere = { ...verdict, harmless: [{ node: '', service: 'db', check: '' }] };

  test.for([
    ['a check', [onA, check('a')], [], 'a', null, 'check a'],
    ['a service that has not run since it failed', onDb, [db('a')], 'a', null, 'service db'],
    [
      'a service that is not critical yet',
      onDb,
      [db('a', { failures_before_critical: 3 })],
      'a',
      verdict,
      'service db',
    ],
    [
      'a parent with a failed parent',
      [onA, check('a', { check: 'b' }), check('b')],
      [],
      'a b',
      null,
      'check a',
    ],
    [
      'a cycle with a parent outside',
      [onA, check('a', { check: 'door' }, { check: 'b' }), check('b')],
      [],
      'a b',
      null,
      'check a',
    ],
    ['a parent on another host', onDb, [], '', { ...verdict, down: 'service db' }, 'service db'],
    ['a working parent', [onA, check('a')], [], '', null, ''],
    ['one of two instances', onDb, [db('a'), db('b')], 'a', null, ''],
    ['a check that only notifies', onDb, [db('a', { affects_discovery: false })], 'a', null, ''],
    ['a service that is up elsewhere', onDb, [db('a')], 'a', upElsewhere, ''],
    ['a cycle', [onA, check('a', { check: 'door' })], [], 'a', null, ''],
    [
      'a cycle of parents',
      [onA, check('a', { check: 'b' }), check('b', { check: 'a' })],
      [],
      'a b',
      null,
      '',
    ],
    ['a parent that no server can judge', onDb, [], '', null, ''],
  ] as const)('%s', async ([, checks, services, failing, answer, parent]) => {
    const host = await working([...checks], [...services]);
    host.verdict = answer;
    await fail(host, 'door', ...failing.split(' '));
    const details = new Set<string>();
    expect(await repairFor(host, 5, { details })).toBe(parent === '' ? 3 : 0);
    if (parent === '')
      expect(host.row('door:repair')!.definition.DependsOn).toEqual(host.row('door')!.definition.DependsOn);
    else expect(details).toContain(`waiting while ${parent} is down, because a restart cannot help`);
  });

  test('a service gets time to recover after its parent, and then all its attempts', async () => {
    const host = await working([onA, check('a')]);
    await fail(host, 'door', 'a');
    expect(await repairFor(host, 20)).toBe(0);
    host.kinds.statusOf.delete('a');
    expect([await repairFor(host, 0.4), await repairFor(host, 5)]).toEqual([0, 3]);
  });

  test('the 30 seconds count from the return of a parent on another host, not from the last question', async () => {
    const host = await working(onDb);
    host.verdict = { ...upElsewhere, down: 'service db' };
    await fail(host, 'door');
    expect(await repairFor(host, 5.15)).toBe(0);
    host.verdict = upElsewhere;
    expect([await repairFor(host, 0.49), await repairFor(host, 5)]).toEqual([0, 3]);
  });

  test.for([
    [14, 0],
    [16, 3],
  ])(
    'a check that has worked for %i minutes without its parent gets %i attempts',
    async ([minutes, attempts]) => {
      const host = await working([onA, check('a')]);
      await fail(host, 'a');
      await host.clock.settleFor(minutes! * 60_000);
      await fail(host, 'door');
      await host.clock.settleFor(120_000);
      host.crash();
      await host.start([onA, check('a')]);
      expect(await repairFor(host, 10)).toBe(attempts);
    },
  );

  test('a check that is added during a long outage of its parent waits for that parent', async () => {
    const host = await working([check('a')]);
    await fail(host, 'a', 'door');
    await host.clock.settleFor(3_600_000);
    host.crash();
    await host.start([onA, check('a')]);
    expect(await repairFor(host, 10)).toBe(0);
  });

  test.for([
    [{ os_service: 'shop.service' }, 3],
    [{ container: 'shop' }, 3],
    [{ process: 'shop' }, 3],
    [{ tcp: '127.0.0.1:1', labels: { covers: 'shop.service 80' } }, 3],
    [{ os_service: 'postgresql' }, 0],
  ] as const)(
    'with the parent %j, a command that restarts shop gets %i attempts',
    async ([keys, attempts]) => {
      const host = await working([onA, define({ id: 'a', interval: '10s', ...keys })]);
      await fail(host, 'door', 'a');
      expect(await repairFor(host, 5, { names: ['shop'] })).toBe(attempts);
    },
  );

  test.for([1, 3])(
    'an hourly parent with failures_before_critical: %i holds nothing back once it works',
    async (count) => {
      const host = await working(onDb, [db('a', { failures_before_critical: count })]);
      await fail(host, 'door', 'a');
      expect(await repairFor(host, 0.5)).toBe(0);
      host.kinds.statusOf.delete('a');
      expect(await repairFor(host, 1.5)).toBe(1);
    },
  );

  test('a parent on another host gets time to fail, and a parent in maintenance counts as down', async () => {
    const remote = await working(onDb);
    remote.verdict = verdict;
    await fail(remote, 'door');
    expect([await repairFor(remote, 0.4), await repairFor(remote, 0.3)]).toEqual([0, 1]);
    const local = await working(onDb, [db('a')]);
    local.runtime.services.setMaintenance('a', true, 'upgrade');
    await fail(local, 'door');
    expect(await repairFor(local, 5)).toBe(0);
    local.runtime.services.setMaintenance('a', false, '');
    expect(await repairFor(local, 0.7)).toBe(1);
  });
});

describe('starts by others, with a start period of 60 s', () => {
  const since = (seconds: number, isAutomatic = false): ServiceState => ({
    state: 'started',
    ageMs: seconds * 1_000,
    isAutomatic,
  });
  const pending = (isAutomatic: boolean): ServiceState => ({ state: 'pending', ageMs: 0, isAutomatic });

  // Each function gets the seconds since the failure.
  test.for<[string, (seconds: number) => ServiceState | undefined, number]>([
    ['a unit that is stopped', () => stopped, 0],
    ['a unit that has run for long', (at) => since(at + 3_600), 0],
    ['a unit that has worked since its start', (at) => since(at + 30), 0],
    ['a restart by a person', (at) => since(at), 60],
    ['a second restart by a person', (at) => since(at < 40 ? at : at - 40), 100],
    ['a restart with a slow stop', (at) => (at < 20 ? pending(false) : since(at - 20)), 80],
    ['a stop that hangs', () => pending(false), 60],
    ['a crash loop', (at) => since(at % 7, true), 60],
    ['a crash loop after a restart by a person', (at) => since(at % 7, at >= 7), 60],
    ['a crash loop that systemd gives up', (at) => (at < 10 ? since(at % 2, true) : stopped), 10],
    ['a restart by a person in a crash loop', (at) => (at < 30 ? since(at % 7, true) : since(at - 30)), 90],
    ['a long RestartSec=', () => pending(true), 60],
    ['a timer that starts it for ever', (at) => since(at % 10), 80],
    ['a script, which shows nothing', () => undefined, 60],
  ])('%s', async ([, stateAt, expected]) => {
    const host = await working();
    await fail(host, 'door');
    const failedMs = host.clock.nowMs();
    const seconds = () => (host.clock.nowMs() - failedMs) / 1_000;
    const attempts: number[] = [];
    await repairFor(host, 10, {
      service: () => stateAt(seconds()),
      command: () => void attempts.push(seconds()),
    });
    expect(Math.floor(attempts[0]! / 5) * 5).toBe(expected);
    expect(attempts).toHaveLength(3);
  });

  test('a script waits one start period after maintenance', async () => {
    const host = await working();
    const script = { service: () => undefined };
    host.runtime.services.setMaintenance(null, true, 'deployment');
    await fail(host, 'door');
    await repairFor(host, 5, script);
    host.runtime.services.setMaintenance(null, false, '');
    expect([await repairFor(host, 0.9, script), await repairFor(host, 0.2, script)]).toEqual([0, 1]);
  });
});

describe('the end of an attempt', () => {
  const unreported = { command: () => null };

  async function withAttempt(): Promise<Host> {
    const host = await working();
    await fail(host, 'door');
    expect(await repairFor(host, 0.1, unreported)).toBe(1);
    return host;
  }

  async function end(host: Host, report: Partial<CommandEnd>, seconds = 1) {
    const ending = host.runtime.repairs.end('door', { outcome: null, output: '', ...report });
    await host.clock.settleFor(seconds * 1_000);
    return ending;
  }

  test.for([
    [
      'passing',
      true,
      'the command still runs after 1 min and is left running, and the check works again; output: up',
    ],
    ['critical', false, 'the command was killed after 1 min, and the check still fails; output: up'],
  ] as const)('at the timeout, with a %s check', async ([status, works, detail]) => {
    const host = await withAttempt();
    const ends = endsOf(host);
    host.kinds.statusOf.set('door', status);
    expect(await end(host, { output: 'up\n' })).toEqual({ works, detail });
    // The caller has lost the answer.
    expect(await end(host, {})).toEqual({ works, detail: '' });
    expect(await repairFor(host, 0.9)).toBe(0);
    expect(ends).toEqual([detail]);
  });

  test('a report after a crash of the agent ends the attempt', async () => {
    const host = await withAttempt();
    host.crash();
    await host.start([every10s({ id: 'door', start_period: '10s' })]);
    const ends = endsOf(host);
    await end(host, { outcome: 'exited with code 1' }, 11);
    expect(ends).toEqual(['the command exited with code 1, and the check still fails']);
    expect(await repairFor(host, 0.05)).toBe(1);
  });

  test('an agent that stops refuses the report, so that it is sent again', async () => {
    const host = await withAttempt();
    const refusal = host.runtime.repairs.end('door', { outcome: 'succeeded', output: '' }).catch(String);
    host.runtime.repairs.stop();
    await host.clock.settleFor(1_000);
    expect(await refusal).toContain('agent is stopping');
  });

  test('without a report, the attempt ends after its timeout, and a late report does not end the next one', async () => {
    const host = await withAttempt();
    const ends = endsOf(host);
    expect([await repairFor(host, 2, unreported), await repairFor(host, 0.7, unreported)]).toEqual([0, 1]);
    expect(await end(host, { attempt: 1, outcome: 'succeeded' })).toMatchObject({ detail: '' });
    expect(ends).toEqual(['the command has not reported its end, and the check still fails']);
  });

  test('an unreported attempt is overdue from its timeout until the check works, also after a crash', async () => {
    const host = await withAttempt();
    const overdue = () => host.runtime.repairs.overdueAttemptOf('door');
    expect(overdue()).toBe(0);
    await host.clock.settleFor(60_000);
    const attempt = overdue();
    expect(attempt).toBeGreaterThan(0);
    await host.clock.settleFor(300_000);
    host.crash();
    await host.start();
    expect([await repairFor(host, 1.1, unreported), overdue()]).toEqual([1, attempt]);
    host.kinds.statusOf.clear();
    await host.clock.settleFor(300_000);
    expect(overdue()).toBe(0);
  });

  test('a reboot ends the attempt', async () => {
    const host = await withAttempt();
    host.crash();
    host.bootId = 'second';
    host.kinds.statusOf.clear();
    await host.start();
    const ends = endsOf(host);
    await host.clock.settleFor(5_000);
    expect(ends).toEqual(['the command was interrupted by a reboot, and the check works again']);
  });
});
