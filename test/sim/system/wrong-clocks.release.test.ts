import { expect, test } from 'vitest';
import { parseCheckDefinition } from '../../../proto/schema/definitions.ts';
import { notifyConfigOf } from '../../../proto/schema/notify/config-of.ts';
import { operationOf, sessionOf } from '../../server/state/fsm/kv/fixtures.ts';
import { wallStartMs } from '../machine/clock.ts';
import { apply, callLeader } from './applying.ts';
import { about, graceMs, hourMs, minuteMs, periodMs, started, wrongHosts, yearMs } from './clock-scenario.ts';
import { WholeSystem } from './cluster.ts';
import type { SystemHost } from './host.ts';

test.each([yearMs, -yearMs])(
  'after a step by %i ms, a host is reported when it fails and returns',
  async (stepMs) => {
    const { system, clock, client, jobs } = await started(`host ${stepMs}`, 1);
    jobs.isRunning = false;
    system.servers[0]!.host.shiftWallClock(stepMs);
    await clock.settleFor(10_000);
    const statuses = () =>
      system.receivers.arrivals
        .filter(({ notification }) => notification.receiver === 'steady')
        .flatMap(({ notification }) => notification.alerts.map(({ node, status }) => `${node} ${status}`));
    client.end('power');
    await clock.settleFor(25_000);
    expect(statuses()).toEqual(['a1 failed']);
    client.start();
    await clock.settleFor(25_000);
    expect(statuses()).toEqual(['a1 failed', 'a1 alive']);
  },
);

test('a job that follows the corrected clock of the servers is not late', async () => {
  const system = await WholeSystem.create({ seed: 'corrected', servers: 1, agents: 0 });
  const { clock } = system;
  const server = system.servers[0]!;
  server.host.shiftWallClock(yearMs + minuteMs);
  system.start();
  await clock.settleFor(10_000);
  await apply(system, { cron_jobs: [{ name: 'backup', cron: '*/2 * * * *', grace: '20s' }] });
  const [[, secret]] = (await callLeader(system, 'cron.secrets', {})).secrets as [[string, string]];
  await clock.settleFor(5_000);
  server.host.shiftWallClock(-yearMs - minuteMs);
  for (let run = 0; run < 2; run++) {
    await clock.settleFor(periodMs - (clock.wallMs() % periodMs) + 1_000);
    void server.api!.cronReports.submit({ secret, signal: 'success', body: '', runId: '', isPost: false });
  }
  await clock.settleFor(periodMs);
  expect(system.receivers.arrivals).toEqual([]);
  await clock.settleFor(graceMs + 5_000);
  expect(system.receivers.arrivals[0]!.notification.title).toContain('backup');
});

test('a report that an agent has kept is dated correctly after a step of its clock and its restart', async () => {
  const { system, clock, client, jobs, pagedAfter } = await started('kept', 1);
  const server = system.servers[0]!;
  server.end('kill');
  await clock.settleFor(periodMs);
  jobs.isRunning = false;
  client.host.shiftWallClock(hourMs);
  client.end('kill');
  client.start();
  server.start();
  await clock.settleFor(periodMs + 2 * graceMs);
  expect(pagedAfter('interval', jobs.reportedMs)).toEqual([about(periodMs + graceMs)]);
});

test('a silence does not outlive a stop of all servers, even if one starts with a wrong clock', async () => {
  const { system, clock, jobs, pagedAfter, silenceFailure } = await started('night', 3);
  jobs.isRunning = false;
  const silencedMs = await silenceFailure(4.5 * minuteMs);
  await clock.settleFor(10_000);
  for (const server of system.servers) server.end('power');
  await clock.settleFor(2 * minuteMs);
  for (const [n, server] of system.servers.entries()) {
    server.host.shiftWallClock([yearMs, 0, -hourMs][n]!);
    server.start();
  }
  await clock.settleFor(2.5 * minuteMs);
  expect(pagedAfter('a1', silencedMs)).toEqual([about(4.5 * minuteMs)]);
});

test.each([yearMs, -hourMs])(
  'the only server measures its own stop, even if its clock is stepped by %i ms meanwhile',
  async (stepMs) => {
    const { system, clock, jobs, pagedAfter, silenceFailure } = await started(`restart ${stepMs}`, 1);
    const server = system.servers[0]!;
    await clock.settleFor(periodMs);
    jobs.isRunning = false;
    const silencedMs = await silenceFailure(3 * minuteMs);
    server.end('kill');
    server.host.shiftWallClock(stepMs);
    await clock.settleFor(30_000);
    server.start();
    await clock.settleFor(3 * minuteMs);
    expect(pagedAfter('a1', silencedMs)).toEqual([about(3 * minuteMs)]);
    expect(pagedAfter('interval', jobs.reportedMs)).toEqual([about(periodMs + graceMs)]);
  },
);

test('a server that was off in an idle cluster and then leads does not extend a silence', async () => {
  const { system, clock, jobs, pagedAfter, silenceFailure } = await started('idle', 3);
  jobs.isRunning = false;
  const follower = system.servers.find((each) => each !== system.leader)!;
  const silencedMs = await silenceFailure(90_000);
  await clock.settleFor(10_000);
  follower.stop();
  await clock.settleFor(40_000);
  follower.start();
  await clock.settleFor(5_000);
  system.transferLeadership(follower);
  await clock.settleFor(minuteMs);
  expect(system.leader).toBe(follower);
  expect(pagedAfter('a1', silencedMs)).toEqual([about(90_000)]);
});

test('when the only server boots with its clock a year ahead, a late correction brings a silence back', async () => {
  const { system, clock, silenceFailure } = await started('wrong start', 1);
  const server = system.servers[0]!;
  await silenceFailure(hourMs);
  const endsWallMs = async () =>
    (await callLeader(system, 'silence.list', {})).silences[0]!.activeUntilWallMs;
  const before = await endsWallMs();
  server.end('power');
  server.host.shiftWallClock(yearMs);
  server.start();
  await clock.settleFor(130_000);
  expect(await endsWallMs()).toBeNull();
  server.host.shiftWallClock(-yearMs);
  await clock.settleFor(5_000);
  expect(await endsWallMs()).toBe(before);
});

test.each([
  [1, 0],
  [3, 0],
  [3, 8_000],
])(
  'a pause of all %i servers is unknown time, if the leader resumes %i ms later',
  async (servers, laterMs) => {
    const { system, clock, jobs } = await started(`pause ${laterMs}`, servers);
    jobs.isRunning = false;
    await clock.settleFor(30_000);
    const leader = system.leader!;
    for (const host of system.hosts) host.pause();
    await clock.settleFor(3 * minuteMs);
    for (const host of system.hosts) if (host !== leader) host.resume();
    await clock.settleFor(laterMs);
    leader.resume();
    await clock.settleFor(20_000);
    const query = { kind: 'node', name: 'a1', sinceWallMs: 0, dayStartsWallMs: [] } as const;
    const { figures } = await callLeader(system, 'availability.read', query);
    expect(figures.unknownMs / 1_000).toEqual(about(3 * minuteMs, 10_000));
  },
);

test.each([
  -yearMs,
  // The clock says 1970, so the job's last report was before the earliest possible time.
  -wallStartMs - 1.5 * periodMs,
])(
  'when the only server boots with a clock that is wrong by %i ms and is then corrected, pages come on time',
  async (stepMs) => {
    const { system, clock, jobs, pagedAfter, silenceFailure } = await started(`behind ${stepMs}`, 1);
    const server = system.servers[0]!;
    await clock.settleFor(1.5 * periodMs - clock.nowMs());
    jobs.isRunning = false;
    const silencedMs = await silenceFailure(3 * minuteMs);
    server.end('power');
    server.host.shiftWallClock(stepMs);
    server.start();
    await clock.settleFor(20_000);
    server.host.shiftWallClock(-stepMs);
    await clock.settleFor(3 * minuteMs);
    expect(pagedAfter('a1', silencedMs)).toEqual([about(3 * minuteMs, 15_000)]);
    expect(pagedAfter('interval', jobs.reportedMs)).toEqual([about(periodMs + graceMs, 15_000)]);
  },
);

test.each([hourMs, -hourMs])(
  'after a step by %i ms, a restarted server still skips indexes',
  async (stepMs) => {
    const { system, clock } = await started(`skip ${stepMs}`, 1);
    const server = system.servers[0]!;
    const index = async () =>
      (
        await callLeader(system, 'kv.query', {
          query: { of: 'tree', key: '', separator: '' },
          mode: 'default',
          maxStaleMs: null,
        })
      ).rows.entries[0]!.modifyIndex;
    const write = async (key: string) => {
      await callLeader(system, 'kv.write', { operations: [operationOf('set', key)] });
      return index();
    };
    const before = await write('b');
    // The step is the last entry, so the restarted server applies it only after its election.
    server.host.shiftWallClock(stepMs);
    await clock.settleFor(2_000);
    server.end('kill');
    server.start();
    await clock.settleFor(10_000);
    expect((await write('a')) - before).toBeGreaterThan(1_000);
  },
);

const stepCases = [yearMs, -yearMs].flatMap((stepMs) =>
  (
    [
      [1, 'the leader', false],
      [1, 'the leader', true],
      [3, 'the leader', false],
      [3, 'all servers', true],
    ] as const
  ).map((row) => [...row, stepMs] as const),
);

test.each(stepCases)(
  'with %i servers and the clock of %s stepped (restarted: %s) by %i ms, TTLs, repetitions and escalations keep their times',
  async (servers, who, isRestarted, stepMs) => {
    const system = await WholeSystem.create({ seed: `ttl ${who} ${stepMs}`, servers, agents: 1 });
    const { clock, referenceLog, receivers } = system;
    const client = system.clients[0]!;
    const route = {
      receiver: 'steady',
      delay: '0s',
      repeat: '1m',
      escalate_after: '90s',
      escalate_to: 'boss',
    };
    const notify = notifyConfigOf({
      routes: [{ ...route, match: { node: client.name } }, { receiver: 'nobody' }],
      receivers: ['steady', 'boss'].map((name) => ({ type: 'webhook', name, url: 'https://example.com' })),
    });
    for (const server of system.servers) {
      server.programs = [];
      server.configure = (config) => ({ ...config, notify });
    }
    client.programs = [{ name: 'web', port: 80, isUp: true }];
    system.start();
    await clock.settleFor(15_000);
    const hosts: SystemHost[] = wrongHosts[who](system);
    const { name: node, api } = system.leader!;
    const ttlCheck = parseCheckDefinition({ name: 'worker', ttl: '50s', start_period: '0s' });
    if (!ttlCheck.ok) throw new Error(JSON.stringify(ttlCheck.errors));
    api!.local.registerCheck(ttlCheck.definition);
    api!.local.running.updateTtl('worker', 'passing', '');
    const { id } = await callLeader(
      system,
      'session.create',
      sessionOf(client.name, { nodeChecks: [], ttl: '30s', ttlMs: 30_000 }),
    );
    await callLeader(system, 'kv.write', { operations: [operationOf('lock', 'job', { session: id })] });
    client.programs[0]!.isUp = false;
    const begunMs = clock.nowMs();
    await clock.settleFor(20_000);
    for (const { host } of hosts) host.shiftWallClock(stepMs);
    await clock.settleFor(5_000);
    for (const host of isRestarted ? hosts : []) {
      host.end('kill');
      // A second step comes while the server is stopped.
      host.host.shiftWallClock(stepMs);
      host.start();
    }
    const seenMs = new Map<string, number>();
    while (clock.nowMs() < begunMs + 150_000) {
      await clock.settleFor(1_000);
      for (const { Kind, Node, Check, To } of referenceLog.events) {
        const name = Node === node && Check === 'worker' ? `worker ${To}` : Kind;
        if (!seenMs.has(name)) seenMs.set(name, clock.nowMs());
      }
    }
    const seconds = (atMs: number) => Math.round((atMs - begunMs) / 1_000);
    const told = (name: string) =>
      receivers.arrivals
        .filter(({ notification }) => notification.receiver === name)
        .map(({ atMs }) => seconds(atMs));
    // A restart begins the TTL of a session again.
    const restartMs = isRestarted ? 25_000 : 0;
    // After a step forward, the deadline of the check seems to have passed, which leaves the grace time of
    // 30 s. After a step back, the 10 s between the last save and the restart do not count.
    const lateMs = stepMs > 0 ? 5_000 : 10_000;
    expect(seconds(seenMs.get('worker critical')!)).toEqual(about(50_000 + (isRestarted ? lateMs : 0)));
    expect(seconds(seenMs.get('session.ended')!)).toEqual(about(restartMs + 60_000));
    expect(told('steady')).toEqual([0, 1, 2].map((n) => about(n * minuteMs, 15_000)));
    expect(told('boss')).toEqual([about(90_000, 15_000)]);
  },
);

/** The titles and texts of all notifications, and the outputs of all events. */
function statements({ receivers, referenceLog }: WholeSystem): string {
  const messages = receivers.arrivals.flatMap(({ notification: { title, text } }) => [title, text]);
  return [...messages, ...referenceLog.events.map(({ Output }) => Output)].join('\n');
}

/**
 * The different lengths, in seconds, that subscribers and receivers were told for the failures of the program
 * `web`.
 */
function lengthsOfWeb(system: WholeSystem): number[] {
  const found = statements(system).matchAll(/web.* recovered(?: after (\d+) (\w+))?/g);
  const seconds = Array.from(
    found,
    ([, number, unit]) => Number(number) * ({ s: 1, min: 60 }[unit!] ?? Number.NaN),
  );
  return [...new Set(seconds)];
}

async function bootServers(system: WholeSystem, offMs: number, wrongByMs: number): Promise<void> {
  for (const server of system.servers) server.end('power');
  await system.clock.settleFor(offMs);
  for (const server of system.servers) {
    server.host.shiftWallClock(wrongByMs);
    server.start();
  }
}

test.each([1, 3])(
  '%i servers that boot with clocks two hours ahead page for nothing, and tell their real absence',
  async (servers) => {
    const { system, clock, pagedAfter, silenceFailure } = await started('local time', servers);
    await silenceFailure(30 * minuteMs);
    await clock.settleFor(10_000);
    await bootServers(system, 8_000, 2 * hourMs);
    await clock.settleFor(50_000);
    for (const { host } of system.servers) host.shiftWallClock(-2 * hourMs);
    await clock.settleFor(90_000);
    expect(['a1', 'interval', 'schedule'].flatMap((node) => pagedAfter(node, 0))).toEqual([]);
    // A single server saves the time to its disk only once a minute, and other servers every 5 s.
    const goneSeconds = Number(
      /Gone for (?:about )?(\d+) s: the host lost power/.exec(statements(system))?.[1],
    );
    expect(goneSeconds).toBeGreaterThanOrEqual(8);
    expect(goneSeconds).toBeLessThanOrEqual(8 + (servers === 1 ? 61 : 6));
    // Only the jump of the clock really had that length.
    expect(statements(system)).not.toMatch(/(?<!jumped backward by )\d h\b/);
  },
);

test('a silence that has really ended during a power cut holds for two minutes after the boot', async () => {
  const { system, clock, jobs, pagedAfter, silenceFailure } = await started('real stop', 1);
  jobs.isRunning = false;
  await silenceFailure(4 * minuteMs);
  await bootServers(system, 5 * minuteMs, 0);
  const bootedMs = clock.nowMs();
  await clock.settleFor(140_000);
  expect(pagedAfter('a1', bootedMs)).toEqual([about(2 * minuteMs, 15_000)]);
  expect(pagedAfter('interval', bootedMs)).toEqual([about(2 * minuteMs, 15_000)]);
});

/** A cluster with one server in which the program `web` has been failing for 20 s. */
async function failing() {
  const { system, clock, client } = await started('lengths', 1);
  const run = (isUp: boolean, ms: number) => {
    client.programs[0]!.isUp = isUp;
    return clock.settleFor(ms);
  };
  await run(false, 20_000);
  return { system, run, host: system.servers[0]!.host };
}

test.each([hourMs, -hourMs])('a step by %i ms does not change the length of a problem', async (stepMs) => {
  const { system, run, host } = await failing();
  host.shiftWallClock(stepMs);
  await run(false, 20_000);
  await run(true, 15_000);
  expect(lengthsOfWeb(system)).toEqual([40]);
});

test.each([2 * hourMs, -minuteMs, -yearMs])(
  'a boot with a clock that is wrong by %i ms until NTP sets it does not change the length of a problem',
  async (wrongByMs) => {
    const { system, run, host } = await failing();
    await bootServers(system, 70_000, wrongByMs);
    await run(false, 20_000);
    host.shiftWallClock(-wrongByMs);
    await run(false, 20_000);
    await run(true, 15_000);
    expect(lengthsOfWeb(system)).toEqual([120]);
  },
);

test('a problem that ends while the clock may be wrong has no length', async () => {
  const { system, run } = await failing();
  await bootServers(system, 8_000, 2 * hourMs);
  await run(true, 30_000);
  expect(statements(system)).toMatch(/web.* recovered/);
  expect(statements(system)).not.toMatch(/\d h\b/);
});

test('a failure soon after a recovery has its own length for subscribers and receivers', async () => {
  const { system, run } = await failing();
  await run(true, 20_000);
  await run(false, 30_000);
  await run(true, 15_000);
  expect(lengthsOfWeb(system)).toEqual([20, 30]);
});

test('a power cut without a quorum has its real length if the clock of the host was wrong until the boot', async () => {
  const { system, clock } = await started('wrong until the boot', 3);
  const leader = system.leader!;
  const follower = system.servers.find((each) => each !== leader)!;
  follower.host.shiftWallClock(-minuteMs);
  await clock.settleFor(3_000);
  follower.end('power');
  leader.end('kill');
  await clock.settleFor(3_000);
  follower.host.shiftWallClock(minuteMs);
  for (const server of [follower, leader]) server.start();
  await clock.settleFor(30_000);
  expect(statements(system)).toMatch(/Gone for (about )?[3-8](\.\d)? s: the host lost power/);
});
