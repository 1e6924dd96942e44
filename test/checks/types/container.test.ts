/**
 * The rules of the `container` check that need Docker, a failing engine or minutes of time. The answers are
 * built by hand, after those of Docker 20.10.24. `test/checks/containers/replay.test.ts` has recorded
 * answers.
 */
import { describe, expect, test } from 'vitest';
import type { ContainerState } from '../../../checks/containers/engine.ts';
import { hostLookup } from '../../../checks/host/dns/lookup.ts';
import { hostHttp } from '../../../checks/host/network/http.ts';
import { containerCheck } from '../../../checks/types/container.ts';
import { type HttpClient, type HttpRequest, NetworkError } from '../../../proto/runtime/check-host.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import type { SpecOf } from '../../../proto/schema/definitions.ts';
import { define } from '../fakes.ts';
import { context } from '../real-host.ts';

const epochWallMs = Date.parse('2026-01-01T00:00:00Z');
const timeAt = (seconds: number) => new Date(epochWallMs + seconds * 1_000).toISOString();
const specOf = (keys: object) => define({ interval: '30s', ...keys }).spec as SpecOf<'container'>;

type Event = readonly [seconds: number, action: string, exitCode?: number];
interface Scene {
  readonly state?: Partial<ContainerState> & { StoppedByUser?: boolean };
  readonly restarts?: number;
  readonly policy?: string;
  readonly onUnhealthy?: string;
  readonly events?: readonly Event[];
  /** The code of the network error with which inspecting the container fails. */
  readonly fails?: string;
  readonly isRemovedOnInspect?: boolean;
  readonly labels?: Record<string, string>;
}

/** A container that started at second 0 and exited at second 100. */
function exited(ExitCode: number, events: readonly Event[] = [], more: Scene = {}): Scene {
  return { ...more, events, state: { Status: 'exited', ExitCode, FinishedAt: timeAt(100), ...more.state } };
}

/** An engine whose containers, sockets and time the test sets. Waiting on its clock takes no real time. */
class Host implements HttpClient, Clock {
  seconds = 200;
  containers: Record<string, Scene> = {};
  socketErrors: Record<string, string> = {};
  isPodman = false;
  /** What `systemctl show` prints about Docker's units, and about the host. */
  units = '';
  system = '';
  /** Null unless the host is a Swarm manager. */
  services: object[] | null = null;
  readonly streams: HttpRequest[] = [];

  nowMs = () => this.seconds * 1_000;
  wallMs = () => epochWallMs + this.nowMs();
  after(delayMs: number, run: () => void) {
    this.seconds += delayMs / 1_000;
    return hostClock().after(0, run);
  }

  /**
   * Returns a function that runs the same check each time. A second call with the same `memory` stands for a
   * restart of the agent.
   */
  check(container = 'web', memory = new Map<string, unknown>()) {
    const checkType = containerCheck(this, this, ['/docker.sock', '/podman.sock'], async (args) =>
      args.includes('docker.socket') ? this.units : this.system,
    );
    const spec = specOf({ container });
    return () => checkType.run(spec, context({ memory, stopSignal: new AbortController().signal }));
  }

  /** Sends the events of `docker stop web` at second 100, in parts that end in the middle of a line. */
  async streamStop(): Promise<void> {
    const Actor = { ID: 'web', Attributes: { name: 'web', signal: '15' } };
    const timeNano = Date.parse(timeAt(100)) * 1e6;
    const text = ['kill', 'die', 'stop'].map((Action) => `${JSON.stringify({ Action, timeNano, Actor })}\n`);
    for (const part of text.join('').match(/.{1,50}/gs)!)
      if (!(await this.streams[0]!.onBodyPart!(Buffer.from(part)))) return;
  }

  request: HttpClient['request'] = async (request) => {
    if (request.onBodyPart) return new Promise(() => this.streams.push(request));
    const { url, socketPath } = request;
    const code = this.socketErrors[socketPath!];
    if (code !== undefined) throw new NetworkError(code, code);
    const path = new URL(url).pathname;
    if (!/^\/(_ping$|v1\.41\/|v4\.0\.0\/libpod\/)/.test(path)) throw new Error(`${path} has no version`);
    const body = Buffer.from(
      (path === '/_ping' ? [] : this.#lines(new URL(url.replace('/v1.41', ''))))
        .map((line) => JSON.stringify(line))
        .join('\n'),
    );
    const headers: Record<string, string> = {
      'api-version': '1.41',
      ...(this.isPodman && { 'libpod-api-version': '5.8.2' }),
    };
    return { status: 200, statusText: 'OK', headers, body, certificate: null };
  };

  #lines({ pathname, searchParams }: URL): unknown[] {
    if (pathname === '/containers/json')
      return [
        Object.entries(this.containers).map(([Id, { labels }]) => ({
          Id,
          Labels: labels,
          Names: [`/linked/${Id}`, `/${Id}`],
        })),
      ];
    if (pathname === '/info') return [{ Swarm: { ControlAvailable: this.services !== null } }];
    if (pathname === '/services') return [this.services];
    if (pathname === '/events') {
      const filters = JSON.parse(searchParams.get('filters')!);
      const { events = [] } = this.containers[filters.container[0]]!;
      const since = Number(searchParams.get('since')) - epochWallMs / 1_000;
      return events
        .filter(
          ([seconds, action]) =>
            filters.event.includes(action) && seconds >= since && seconds <= this.seconds,
        )
        .map(([seconds, Action, exitCode]) => ({
          Action,
          timeNano: Date.parse(timeAt(seconds)) * 1e6,
          Actor: { Attributes: { exitCode: exitCode?.toString() } },
        }));
    }
    const Id = pathname.split('/').at(-2)!;
    const {
      state,
      restarts = 0,
      policy = 'no',
      fails,
      isRemovedOnInspect,
      onUnhealthy,
      labels,
    } = this.containers[Id]!;
    if (isRemovedOnInspect) delete this.containers[Id];
    if (fails !== undefined) throw new NetworkError(fails, fails);
    const State = {
      Status: 'running',
      ExitCode: 0,
      OOMKilled: false,
      Error: '',
      StartedAt: timeAt(0),
      FinishedAt: '0001-01-01T00:00:00Z',
      ...state,
    };
    return [
      {
        Id,
        Created: timeAt(0),
        State,
        Config: { HealthcheckOnFailureAction: onUnhealthy, Labels: labels },
        RestartCount: restarts,
        HostConfig: { RestartPolicy: { Name: policy } },
      },
    ];
  }
}

function hostWith(web: Scene): Host {
  return Object.assign(new Host(), { containers: { web } });
}

const outOfMemory = { state: { OOMKilled: true } };
const unhealthy = { Status: 'unhealthy', Log: [{ Output: 'old' }, { Output: 'no database\n' }] };

// biome-ignore format: one line for each case
test.each<[string, Scene, string, string]>([
  ['docker stop', exited(143, [[99, 'kill'], [100, 'die', 143], [100.1, 'stop']]), 'passing', 'stopped on purpose'],
  ['docker stop of a program that then exits with 1', exited(1, [[100, 'die', 1], [100.1, 'stop']]), 'passing', 'stopped on purpose'],
  ['docker kill', exited(137, [[100, 'kill'], [100.1, 'die', 137]]), 'passing', 'stopped on purpose'],
  ['SIGTERM from the host', exited(143, [[100, 'die', 143]]), 'critical', 'exited with code 143'],
  ['a crash after docker restart', exited(137, [[-1, 'stop'], [0, 'start'], [100, 'die', 137]]), 'critical', 'code 137'],
  ['a crash during a reload', exited(4, [[99, 'kill'], [100, 'die', 4]]), 'critical', 'code 4'],
  ['SIGKILL long after a reload', exited(137, [[20, 'kill'], [100, 'die', 137]]), 'critical', 'code 137'],
  ['no memory during a reload', exited(137, [[99, 'kill'], [100, 'die', 137]], outOfMemory), 'critical', 'ran out of memory'],
  ['no memory, without events', exited(137, [], outOfMemory), 'critical', 'ran out of memory'],
  ['an error, without events', exited(1), 'critical', 'no longer knows'],
  ['an error with a restart policy, without events', exited(1, [], { policy: 'unless-stopped' }), 'passing', 'stopped on purpose'],
  ['a failed start after a stop', exited(128, [[100, 'stop']], { state: { Error: 'port is taken' } }), 'critical', 'port is taken'],
  ['a failed first start', { state: { Status: 'created', StartedAt: '0001-01-01T00:00:00Z', Error: 'no such file' } }, 'critical', 'could not be started'],
  ['an unhealthy container', { state: { Health: unhealthy } }, 'critical', 'is unhealthy: no database'],
  ['a paused container that is marked unhealthy', { state: { Status: 'paused', Health: unhealthy } }, 'passing', 'is paused'],
  ['the first automatic restart', { state: { Status: 'restarting', ExitCode: 2 }, restarts: 1 }, 'passing', 'being restarted'],
  ['the fifth automatic restart', { state: { Status: 'restarting', ExitCode: 2 }, restarts: 5 }, 'critical', 'being restarted'],
])('%s', async (_title, scene, status, text) => {
  expect(await hostWith(scene).check()()).toMatchObject({ status, output: expect.stringContaining(text) });
});

test('a run between the exit and the stop event waits for that event', async () => {
  const host = hostWith(
    exited(1, [
      [100, 'die', 1],
      [101, 'stop'],
    ]),
  );
  host.seconds = 100.5;
  expect((await host.check()()).status).toBe('passing');
});

test.each([
  [
    'passing',
    exited(1, [
      [100, 'die', 1],
      [100, 'stop'],
    ]),
  ],
  ['critical', exited(137, [[100, 'die', 137]])],
])('an exit stays %s when the engine loses its events', async (status, scene) => {
  const host = hostWith(scene);
  host.seconds = 110;
  const run = host.check();
  await run();
  host.containers.web = { ...scene, events: [] };
  expect((await run()).status).toBe(status);
});

test('a stop is remembered across a restart of the agent, until the container starts again or is removed', async () => {
  const host = hostWith(exited(1, [[100, 'stop']]));
  const before = new Map<string, unknown>();
  await host.check('*', before)();
  host.containers.web = exited(1);
  const memory = new Map<string, unknown>(JSON.parse(JSON.stringify([...before])));
  const run = host.check('web', memory);
  expect((await run()).output).toContain('stopped on purpose');
  host.containers.web = exited(1, [], { state: { StartedAt: timeAt(50) } });
  expect((await run()).status).toBe('critical');
  host.containers = {};
  await run();
  expect([...memory.keys()]).toEqual(['engine:first-run', 'engine:socket']);
});

test('exit code 137 without events is critical if the container was seen running or is named', async () => {
  const host = hostWith({});
  const run = host.check('*');
  await run();
  host.containers.web = exited(137);
  expect((await run()).items).toMatchObject([{ status: 'critical' }]);
  expect((await host.check()()).status).toBe('critical');
  expect((await host.check('*')()).items).toMatchObject([{ status: 'passing', isInconclusive: true }]);
});

const dockerUnits = (state: string, readyAt = '') =>
  `Listen=/docker.sock (Stream)\nActiveState=active\n\nActiveState=${state}\nActiveEnterTimestamp=${readyAt}`;

test.each([
  [
    'a job that has lost a child for lack of memory',
    exited(0, [[100, 'die', 0]], outOfMemory),
    -10,
    'passing',
  ],
  ['a job whose events a busy Docker has discarded', exited(0), -10, 'passing'],
  ['a container that a restart of Docker has ended', exited(0), 110, 'critical'],
  ['a container that Docker should have restarted', exited(0, [], { policy: 'always' }), 110, 'critical'],
])('the exit code 0 of %s', async (_title, scene, readySeconds, status) => {
  const host = hostWith({});
  const run = host.check('*');
  await run();
  host.containers.web = scene;
  host.units = dockerUnits('active', timeAt(readySeconds));
  expect((await run()).items).toMatchObject([{ status }]);
});

test.each([
  ['the host and Docker keep running', 'SystemState=running', dockerUnits('active', timeAt(-10)), 'passing'],
  ['the host shuts down', 'SystemState=stopping', dockerUnits('active', timeAt(-10)), 'critical'],
  ['Docker stops', 'SystemState=running', dockerUnits('deactivating', timeAt(-10)), 'critical'],
  ['Docker starts again', 'SystemState=running', dockerUnits('activating', timeAt(-10)), 'critical'],
  ['Docker has restarted', 'SystemState=running', dockerUnits('active', timeAt(101)), 'critical'],
  ['systemd does not answer', '', '', 'critical'],
])('a stop that only the event stream shows, when %s', async (_title, system, units, status) => {
  const host = Object.assign(hostWith({}), { units: dockerUnits('active', timeAt(-10)) });
  const memory = new Map<string, unknown>();
  const run = host.check('web', memory);
  await run();
  await Object.assign(host, { system, units }).streamStop();
  Object.assign(host, { system: 'SystemState=running', units: dockerUnits('active', timeAt(190)) });
  host.containers.web = exited(143);
  expect((await run()).status).toBe(status);
  host.containers = {};
  await run();
  expect([...memory.keys()]).toEqual(['engine:first-run', 'engine:socket']);
  expect(host.streams).toHaveLength(1);
});

test('a restart policy does not excuse a new error that happened while the agent was not running', async () => {
  const host = Object.assign(hostWith({}), { seconds: 50 });
  const run = host.check();
  await run();
  host.seconds = 200;
  host.containers.web = exited(3, [], { policy: 'unless-stopped' });
  expect((await run()).status).toBe('critical');
});

test.each([
  ['no', 'cleanup', 'critical'],
  ['always', 'stop', 'critical'],
  ['always', 'cleanup', 'passing'],
])(
  'exits with 0 under --health-on-failure restart, the policy %s and %s events are %s',
  async (policy, action, status) => {
    const events = [60, 120, 180].flatMap((at): Event[] => [
      [at, 'die', 0],
      [at, action],
      [at + 1, 'start'],
    ]);
    const host = hostWith({
      policy,
      events,
      restarts: 3,
      onUnhealthy: 'restart',
      state: { StartedAt: timeAt(181) },
    });
    host.isPodman = true;
    expect((await host.check()()).status).toBe(status);
  },
);

test('a container that is started and then killed by a reboot between two runs is critical', async () => {
  const host = Object.assign(new Host(), { seconds: -10 });
  const run = host.check('*');
  await run();
  host.seconds = 200;
  host.containers.web = exited(137);
  host.units = dockerUnits('active', timeAt(190));
  expect((await run()).items).toMatchObject([{ status: 'critical' }]);
});

test('a stop during a shutdown excuses a container only until the host has booted', async () => {
  const host = hostWith(exited(0, [[100, 'stop']]));
  const run = host.check();
  host.system = 'SystemState=stopping';
  expect((await run()).status).toBe('passing');
  host.containers.web = exited(0);
  host.units = dockerUnits('active', timeAt(190));
  host.system = `SystemState=starting\nUserspaceTimestamp=${timeAt(180)}`;
  expect((await run()).status).toBe('passing');
  host.seconds = 400;
  expect((await run()).status).toBe('critical');
});

test.each([
  ['inactive', '', 'passing', 'critical'],
  ['deactivating', timeAt(0), 'warning', 'warning'],
  ['failed', timeAt(0), 'critical', 'critical'],
])('a Docker that is %s is not asked', async (state, readyAt, withoutContainers, withContainers) => {
  const host = hostWith({});
  const run = host.check('*');
  await run();
  host.units = dockerUnits(state, readyAt);
  host.request = () => expect.unreachable();
  expect((await host.check('*')()).status).toBe(withoutContainers);
  expect((await run()).status).toBe(withContainers);
});

test('only a Swarm manager reports missing replicas, after a minute', async () => {
  const host = new Host();
  const labels = { 'com.docker.swarm.service.name': 'api' };
  host.containers = { 'api.1.a': exited(1, [[100, 'die', 1]], { labels }) };
  expect(await host.check('*')()).toMatchObject({
    items: [],
    output: expect.stringContaining('service api'),
  });
  expect((await host.check('api')()).status).toBe('warning');
  const run = host.check('api');
  const statusWith = async (RunningTasks: number) => {
    host.seconds += 60;
    host.services = [{ Spec: { Name: 'api' }, ServiceStatus: { RunningTasks, DesiredTasks: 2 } }];
    return (await run()).status;
  };
  expect([await statusWith(1), await statusWith(1), await statusWith(2)]).toEqual([
    'passing',
    'critical',
    'passing',
  ]);
});

test('the flag StoppedByUser of Podman proves a stop, but not after a signal to reload', async () => {
  const flag = { state: { StoppedByUser: true } };
  const host = Object.assign(hostWith(exited(1, [[100, 'die', 1]], flag)), { isPodman: true });
  expect((await host.check()()).status).toBe('passing');
  host.containers.web = exited(
    1,
    [
      [20, 'kill'],
      [100, 'die', 1],
    ],
    flag,
  );
  expect((await host.check()()).status).toBe('critical');
});

test('a container whose health check has no result yet does not end a problem', async () => {
  const run = hostWith({ state: { Health: { Status: 'starting', Log: [] } } }).check();
  expect(await run()).toMatchObject({ status: 'passing', isInconclusive: true });
});

describe('restarts', () => {
  test('the counter shows a loop without events, until five minutes have passed without a restart', async () => {
    const host = hostWith({ restarts: 40, state: { StartedAt: timeAt(190) } });
    const run = host.check();
    expect(await run()).toMatchObject({ status: 'passing', isInconclusive: true });
    host.seconds = 260;
    host.containers.web = { restarts: 43, state: { StartedAt: timeAt(255) } };
    expect((await run()).output).toBe('Container web keeps restarting, restarts: 43');
    host.seconds = 570;
    expect(await run()).toMatchObject({ status: 'passing', isInconclusive: false });
  });

  test.each([
    [0, 30, 'passing'],
    [0, 1, 'critical'],
    [1, 30, 'critical'],
  ])('exit code %i after each run of %i seconds is %s', async (code, runSeconds, status) => {
    const host = hostWith({});
    const run = host.check();
    await run();
    const events = [200, 240, 280].flatMap((at): Event[] => [
      [at, 'start'],
      [at + runSeconds, 'die', code],
    ]);
    host.seconds = 330;
    host.containers.web = { restarts: 3, events, state: { StartedAt: timeAt(320) } };
    expect((await run()).status).toBe(status);
  });
});

describe('a deployment', () => {
  /**
   * Returns a container at second `now` that Docker restarts with its growing delay. `lifetime` gives the
   * seconds for which a process lives that starts at a given second.
   */
  function restarted(now: number, from: number, lifetime: (start: number) => number): Scene {
    const events: Event[] = [];
    let finished = {};
    for (let start = from, delay = 0.05, restarts = 0; ; restarts++) {
      const end = start + lifetime(start);
      const scene = { policy: 'unless-stopped', events, restarts };
      const StartedAt = timeAt(start);
      events.push([start, 'start']);
      if (end > now) return { ...scene, state: { StartedAt, ...finished } };
      events.push([end, 'die', 1]);
      finished = { FinishedAt: timeAt(end) };
      delay = end - start >= 10 ? 0.1 : Math.min(2 * delay, 60);
      start = end + delay;
      const state = { Status: 'restarting', ExitCode: 1, StartedAt, ...finished };
      if (start > now) return { ...scene, restarts: restarts + 1, state };
    }
  }

  /** Runs a pattern from second 1,000 to 2,500, and returns each change of the status with its second. */
  async function changesOf(sceneAt: (now: number) => Scene, interval = 30) {
    const host = new Host();
    const run = host.check('*');
    const changes: Array<[string, number]> = [];
    for (host.seconds = 1_000; host.seconds <= 2_500; host.seconds += interval) {
      host.containers.web = sceneAt(host.seconds);
      const { status } = (await run()).items![0]!;
      if (status !== (changes.at(-1)?.[0] ?? 'passing')) changes.push([status, host.seconds]);
    }
    return changes;
  }

  describe.each([true, false])('with events: %s', (hasEvents) => {
    const scene = (now: number, lifetime: (start: number) => number): Scene => ({
      ...restarted(now, 900, lifetime),
      ...(!hasEvents && { events: [] }),
    });

    test.each([
      [8, 30],
      [8, 2],
      [40, 10],
    ])(
      'a worker that exits for %i s without its database passes, at an interval of %i s',
      async (away, interval) => {
        const lifetime = (start: number) => (start === 900 ? 125 : start < 1_025 + away ? 0.5 : Infinity);
        expect(await changesOf((now) => scene(now, lifetime), interval)).toEqual([]);
      },
    );

    test.each([
      [0.5, 1_090],
      [40, 1_120],
    ])('a container that crashes after %d s from second 1,025 on is one problem', async (seconds, toldAt) => {
      const changes = await changesOf((now) => scene(now, (start) => (start === 900 ? 125 : seconds)));
      expect(changes).toEqual([['critical', toldAt]]);
    });
  });

  test('a container that crashes every five minutes is a warning at the third crash', async () => {
    expect(await changesOf((now) => restarted(now, 900, () => 300))).toEqual([['warning', 1_810]]);
  });

  test.each<[string, number, Scene['state'], number[]]>([
    ['crashes too', 40, {}, []],
    ['stays up', Infinity, {}, [1_420]],
    ['is healthy', Infinity, { Health: { Status: 'healthy', Log: [] } }, [1_300]],
  ])(
    'a crash loop is replaced at second 1,295 by a container that %s',
    async (_title, seconds, state, recoveries) => {
      const changes = await changesOf((now) => {
        if (now < 1_295) return restarted(now, 800, () => 40);
        const scene = restarted(now, 1_295, () => seconds);
        return { ...scene, state: { ...scene.state, ...state } };
      });
      expect(changes).toEqual([['critical', 1_000], ...recoveries.map((second) => ['passing', second])]);
    },
  );

  test('a container that has crashed proves nothing for 100 seconds, so that a command in maintenance waits', async () => {
    const host = new Host();
    const run = host.check('web');
    const doubts = [];
    for (host.seconds of [920, 960, 1_040]) {
      host.containers.web = restarted(host.seconds, 900, (start) => (start === 900 ? 30 : Infinity));
      doubts.push((await run()).isInconclusive === true);
    }
    expect(doubts).toEqual([false, true, false]);
  });

  test('a crash loop ends when its replacement is a worker that exits with 0 every 30 seconds', async () => {
    const changes = await changesOf((now) => {
      if (now < 1_295) return restarted(now, 800, () => 40);
      const scene = restarted(now, 1_295, () => 30);
      const events = scene.events!.map(([at, action]): Event => [at, action, 0]);
      return { ...scene, events, state: { ...scene.state, ExitCode: 0 } };
    });
    expect(changes).toEqual([
      ['critical', 1_000],
      ['passing', 1_330],
    ]);
  });

  const compose = (service: string, needs = '') => ({
    'com.docker.compose.project': 'shop',
    'com.docker.compose.service': service,
    'com.docker.compose.container-number': '1',
    'com.docker.compose.depends_on': needs,
  });
  const web = {
    labels: compose('web', 'db:service_started:false,migrate:service_completed_successfully:false'),
  };
  const proxy = { labels: compose('proxy', 'web:service_started:false'), policy: 'always' };
  const state = { Status: 'created', StartedAt: '0001-01-01T00:00:00Z' };
  const waiting = { web: { ...web, state }, proxy: { ...proxy, state } };
  const migration = (code: number) => exited(code, [[100, 'die', code]], { labels: compose('migrate') });

  /** Returns a function that sets the containers, and returns the outputs of the failing items. */
  async function runningShop() {
    const host = Object.assign(new Host(), { seconds: 50 });
    const run = host.check('*');
    const failuresWith = async (containers: Host['containers']) => {
      host.containers = containers;
      const { items } = await run();
      host.seconds += 100;
      return items!.filter(({ status }) => status !== 'passing').map(({ output }) => output);
    };
    await failuresWith({ web, proxy });
    return failuresWith;
  }

  test('a failed migration is one problem, which names the containers that wait for it', async () => {
    const failuresWith = await runningShop();
    for (const _run of [1, 2])
      expect(await failuresWith({ ...waiting, migrate: migration(1) })).toEqual([
        'Container migrate exited with code 1. proxy waits for it, and is not running. web waits for it, and is not running',
      ]);
    expect(await failuresWith({ ...waiting, migrate: migration(0) })).toEqual([
      'Container proxy was created, but has not been started. It depends on shop-web',
      'Container web was created, but has not been started. It depends on shop-db, shop-migrate',
    ]);
  });

  test('an older failure does not hide that a container is down now', async () => {
    const failuresWith = await runningShop();
    await failuresWith({ web, migrate: migration(1) });
    expect(await failuresWith({ web: waiting.web, migrate: migration(1) })).toEqual([
      'Container migrate exited with code 1',
      expect.stringContaining('Container web was created'),
    ]);
  });
});

test('the warning about slow restarts says that the container has run out of memory', async () => {
  const host = new Host();
  const run = host.check('*');
  for (const restarts of [0, 1, 2, 3]) {
    const at = 1_000 + 165 * restarts;
    const events: Event[] = [
      [at, 'oom'],
      [at + 0.1, 'die', 137],
    ];
    host.containers.web = { restarts, events, state: { StartedAt: timeAt(at + 1) } };
    host.seconds = at + 20;
    await run();
  }
  host.seconds += 3_600;
  expect((await run()).items![0]!.output).toBe(
    'Container web is running, but was restarted 3 times after a failure within 24 hours. It last ran out of memory, and exited with code 137',
  );
});

describe('an engine that fails', () => {
  test.each([
    ['EACCES', 'permission denied for /docker.sock'],
    ['ECONNREFUSED', 'nothing listens at /docker.sock'],
    ['ETIMEDOUT', '/docker.sock did not respond within 1 min'],
    ['ENOENT', 'there is no socket at /docker.sock.'],
  ])(
    '%s is explained, and neither ends problems nor moves the check to another engine',
    async (code, text) => {
      const host = hostWith({});
      const run = host.check('*');
      await run();
      host.socketErrors['/docker.sock'] = code;
      expect(await run()).toEqual({
        status: 'critical',
        output: expect.stringContaining(text),
        deniedPath: code === 'EACCES' ? '/docker.sock' : undefined,
      });
    },
  );

  test('a container that cannot be read keeps its status, and the others are judged', async () => {
    const host = new Host();
    host.containers = { db: { fails: 'ETIMEDOUT' }, web: exited(3, [], { policy: 'on-failure' }) };
    expect(await host.check('*')()).toMatchObject({
      status: 'critical',
      output: expect.stringContaining('Container db cannot be read'),
      items: [
        { name: 'db', status: 'passing', isInconclusive: true },
        { name: 'web', status: 'critical' },
      ],
    });
  });

  test('an error about a container that is being removed is no failure', async () => {
    const host = hostWith({ fails: 'ECONNRESET', isRemovedOnInspect: true });
    expect(await host.check('*')()).toMatchObject({ status: 'passing', items: [] });
  });

  test('the output names all sockets that were tried', async () => {
    const checkType = containerCheck(
      hostHttp(hostLookup()),
      hostClock(),
      ['/none/a.sock', '/none/b.sock'],
      async () => '',
    );
    const outputOf = async (keys: object) =>
      (await checkType.run(specOf({ container: '*', ...keys }), context())).output;
    expect(await outputOf({})).toContain('there is no socket at /none/a.sock or /none/b.sock');
    expect(await outputOf({ container_socket: '/none/c.sock' })).toContain(
      'there is no socket at /none/c.sock.',
    );
  });
});

test.each([
  [{ container: 'shop/web' }, 'must be the name of a container'],
  [{ container: 'web', container_socket: 'unix:///run/docker.sock' }, 'must be an absolute path'],
  [{ container: 'web', exclude: ['db'] }, 'needs a pattern'],
])('%j is refused', (keys, text) => {
  expect(() => specOf(keys)).toThrow(text);
});

test.each([
  [2, 'passing'],
  [3, 'critical'],
])('after status 500 for %i requests in a row, the check is %s', async (failures, status) => {
  const host = hostWith({});
  const { request } = host;
  let left = failures;
  // Podman 4.3.1 gave this answer to a listing while a container ended.
  const error = { status: 500, body: Buffer.from('{"message":"read /proc/848/cgroup: no such process"}') };
  host.request = async (each) => ({
    ...(await request(each)),
    ...(!each.url.endsWith('/_ping') && left-- > 0 && error),
  });
  expect((await host.check()()).status).toBe(status);
});

describe.each([
  ['Docker', exited(0, [], { policy: 'unless-stopped' })],
  ['Podman', exited(0, [[100, 'stop']])],
])('a container of %s that stays stopped after a reboot', (engine, scene) => {
  test.each([
    ['running', 'passing'],
    ['stopping', 'critical'],
    ['unknown to the agent', 'critical'],
  ])('if the host was %s at the stop, is %s', async (state, status) => {
    const host = Object.assign(hostWith({}), {
      seconds: 50,
      isPodman: engine === 'Podman',
      units: dockerUnits('active', timeAt(-10)),
    });
    const run = host.check();
    await run();
    if (state !== 'unknown to the agent')
      await Object.assign(host, { system: `SystemState=${state}` }).streamStop();
    host.seconds = 200;
    host.system = `SystemState=running\nUserspaceTimestamp=${timeAt(180)}`;
    host.units = dockerUnits('active', timeAt(190));
    host.containers.web = scene;
    expect((await run()).status).toBe(status);
    expect((await host.check()()).status).toBe('passing');
  });
});

test.each([
  ['no', 86_400, 150, 'critical'],
  ['no', 86_400, 200, 'passing'],
  ['no', 150, 1, 'passing'],
  ['always', 86_400, 1, 'passing'],
])(
  'after an error at second 100 with the policy %s, a run from second %i that has lasted %i s is %s',
  async (policy, start, age, status) => {
    const host = Object.assign(hostWith(exited(1, [[100, 'die', 1]], { policy })), { seconds: 110 });
    const memory = new Map<string, unknown>();
    await host.check('web', memory)();
    host.seconds = start + age;
    host.containers.web = { policy, state: { StartedAt: timeAt(start) } };
    expect((await host.check('web', memory)()).status).toBe(status);
  },
);

test('a pattern reports a failed start of an old container only if the error is newer than the check', async () => {
  const failed = exited(128, [], { state: { Error: 'port is taken' } });
  const host = Object.assign(new Host(), { containers: { old: failed, web: exited(0) } });
  const run = host.check('*');
  await run();
  host.containers.web = failed;
  expect((await run()).items).toMatchObject([{ status: 'passing' }, { status: 'critical' }]);
});

test.each([
  ['Docker', exited(255)],
  ['Podman', { state: { Status: 'created' } }],
])('a paused container that %s loses in a power cut is critical', async (engine, lost) => {
  const host = Object.assign(hostWith({}), { seconds: 50, isPodman: engine === 'Podman' });
  const run = host.check('*');
  await run();
  host.containers.web = { state: { Status: 'paused' } };
  expect((await run()).items).toMatchObject([{ status: 'passing' }]);
  host.seconds = 200;
  host.containers.web = lost;
  expect((await run()).items).toMatchObject([{ status: 'critical' }]);
});

test.each([
  [100, [0], false, 'critical'],
  [100, [1], false, 'passing'],
  [100, [0], true, 'passing'],
  [4_000, [0], true, 'critical'],
  [80_000, [], false, 'passing'],
  [90_000, [], false, 'critical'],
])(
  'an exit with 0 after %i s and the probe results %j (Compose: %s) is %s',
  async (seconds, codes, isCompose, status) => {
    const host = Object.assign(hostWith({}), { seconds: 50 });
    const run = host.check('*');
    await run();
    const Health = { Status: '', Log: codes.map((ExitCode) => ({ ExitCode, Output: '' })) };
    host.seconds = seconds + 10;
    host.containers.web = exited(0, [[seconds, 'die', 0]], {
      state: { FinishedAt: timeAt(seconds), Health },
      labels: isCompose ? { 'com.docker.compose.project': 'shop' } : {},
    });
    expect((await run()).items).toMatchObject([{ status }]);
  },
);

test('a dead container is critical only if its removal has failed or does not end', async () => {
  const host = hostWith({ state: { Status: 'dead' } });
  const run = host.check('*');
  expect((await run()).items).toMatchObject([{ status: 'passing' }]);
  host.seconds += 20;
  expect((await run()).items).toMatchObject([{ status: 'critical' }]);
  const failed = hostWith({ state: { Status: 'dead', Error: 'device or resource busy' } });
  expect((await failed.check('*')()).items).toMatchObject([{ status: 'critical' }]);
});

test.each([
  ['*', 1, 'always', 'warning'],
  ['*', undefined, 'on-failure', 'warning'],
  ['*', undefined, 'always', 'passing'],
  ['*', 0, 'always', 'passing'],
  ['web', 1, 'always', 'passing'],
])(
  'container: %s with three restarts in three hours after exit code %s and the policy %s is %s',
  async (name, code, policy, status) => {
    const host = new Host();
    const run = host.check(name);
    const statuses = [];
    for (const restarts of [0, 1, 2, 3]) {
      host.seconds = 3_600 * (restarts + 1);
      const events: Event[] = code === undefined ? [] : [[host.seconds - 20, 'die', code]];
      host.containers.web = { restarts, policy, events, state: { StartedAt: timeAt(host.seconds - 20) } };
      await run();
      host.seconds += 30;
      const result = await run();
      statuses.push((result.items?.[0] ?? result).status);
    }
    expect(statuses).toEqual(['passing', 'passing', 'passing', status]);
  },
);

test.each([
  [
    'web',
    exited(0, [
      [100, 'kill'],
      [100, 'die', 0],
      [100, 'stop'],
    ]),
    400,
    'critical',
  ],
  ['web', { state: { Status: 'paused' } }, 500, 'critical'],
  [
    '*',
    exited(0, [
      [100, 'kill'],
      [100, 'die', 0],
      [100, 'stop'],
    ]),
    400,
    'passing',
  ],
])(
  'a stop or pause of 5 minutes fails only a check that names the container: %s, case %#',
  async (name, scene, seconds, status) => {
    const [host, memory] = [new Host(), new Map<string, unknown>()];
    host.containers = { web: scene };
    const statusAt = async (at: number) => {
      host.seconds = at;
      const result = await host.check(name, memory)();
      return (result.items?.[0] ?? result).status;
    };
    expect([await statusAt(200), await statusAt(seconds - 1), await statusAt(seconds)]).toEqual([
      'passing',
      'passing',
      status,
    ]);
    host.containers = { web: {} };
    expect(await statusAt(600)).toBe('passing');
  },
);
