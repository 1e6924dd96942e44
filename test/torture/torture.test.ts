/**
 * Runs checks of misbehaving scripts and servers, with real processes and sockets. After each, there must be
 * no processes or file descriptors left, and other checks must run on time. With
 * `ROLLCALL_TORTURE_MINUTES=10` it repeats this for ten minutes and also checks the memory.
 */
import { chmodSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { hostLookup } from '../../checks/host/dns/lookup.ts';
import { hostResolver } from '../../checks/host/dns/resolver.ts';
import { hostFacts } from '../../checks/host/host-facts.ts';
import { hostDialer } from '../../checks/host/network/dialer.ts';
import { hostHttp } from '../../checks/host/network/http.ts';
import { hostHttp2 } from '../../checks/host/network/http2.ts';
import { hostProcesses } from '../../checks/host/process/processes.ts';
import { hostSpawner } from '../../checks/host/process/spawner.ts';
import type { RunReport } from '../../checks/reports.ts';
import { CheckRunner } from '../../checks/runner.ts';
import { checkTypes } from '../../checks/types/index.ts';
import { hostClock } from '../../proto/runtime/host-clock.ts';
import { define } from '../checks/fakes.ts';
import {
  closedPort,
  closeServers,
  httpServer,
  httpsServer,
  tcpServer,
  udpServer,
} from '../checks/host/servers.ts';
import { openFiles, pidsWith, realSandbox, signal, sleepDuration, until } from '../checks/real-host.ts';
import { type BadScript, badScripts } from './bad-scripts.ts';

const lookup = hostLookup();
const clock = hostClock();
const spawner = hostSpawner();
const { sandbox } = realSandbox({ spawner });
const reports: RunReport[] = [];
const runner = new CheckRunner({
  node: 'torture',
  clock,
  checkTypes: checkTypes({
    clock,
    sandbox,
    http: hostHttp(lookup),
    http2: hostHttp2(lookup),
    dialer: hostDialer(lookup),
    resolver: hostResolver(),
    facts: hostFacts(hostProcesses()),
    aliases: { checksOf: async () => [] },
    leaderClock: { measure: async () => ({ offsetMs: 0, certainMs: 0 }) },
    dockerSocket: '/var/run/docker.sock',
    openKubernetes: () => Promise.reject(new Error('there is no cluster')),
    restrictedTo: () => ({}),
  }),
  onChange: () => {},
  onRun: (report) => reports.push(report),
});

/** Allows for a busy machine. */
const pollOptions = { timeout: 60_000 };

/** Number of checks of a healthy service. They must always be passing. */
const healthyChecks = 5;

beforeAll(async () => {
  const port = await httpServer((_request, response) => response.end('healthy'));
  for (let i = 0; i < healthyChecks; i++) {
    runner.put(define({ id: `healthy-${i}`, http: `http://127.0.0.1:${port}/`, interval: '1s' }));
  }
  // Loads modules, which opens files for a moment.
  await run('warm', { args: ['/bin/true'] });
  await until(
    () => reports.filter(({ definition }) => definition.id.startsWith('healthy')).length >= healthyChecks,
  );
});

afterAll(async () => {
  await runner.stop();
  await sandbox.stop();
  closeServers();
});

/** Runs a check with these keys once. */
async function run(id: string, keys: object) {
  runner.put(define({ id, interval: '1h', timeout: '60s', ...keys }));
  const result = await runner.runNow(id);
  runner.remove(id);
  return result!;
}

async function nothingIsLeft(descriptors: number, sleep: string): Promise<void> {
  // A process that forks during a scan is found by the next one.
  await expect
    .poll(async () => {
      await sandbox.killOrphans();
      return pidsWith(sleep);
    }, pollOptions)
    .toEqual([]);
  // Idle shells have open files.
  await spawner.stop();
  await until(() => openFiles() <= descriptors);
}

test.each(badScripts.map((script) => [script.name, script] as const))(
  'a script with %s',
  async (_name, script) => {
    const sleep = sleepDuration();
    const descriptors = openFiles() + healthyChecks;
    const result = await run('script', definitionKeys(script, sleep));
    expect(result).toMatchObject({ status: script.status, output: expect.stringMatching(script.output) });
    expect(result.output.length).toBeLessThan(4_500);
    await nothingIsLeft(descriptors, sleep);
  },
);

test('replacing the file of a script affects only the next run', async () => {
  const folder = mkdtempSync(path.join(os.tmpdir(), 'rollcall-torture-'));
  const file = path.join(folder, 'check.sh');
  const write = (target: string, text: string) => {
    writeFileSync(target, `#!/bin/sh\n${text}\n`);
    chmodSync(target, 0o755);
  };
  const [started, replaced] = [signal(), signal()];
  write(file, `${started.give}; ${replaced.wait}; echo old; exit 0`);
  const first = run('replaced', { args: [file] });
  await until(started.given);
  write(`${file}.new`, 'echo new; exit 2');
  renameSync(`${file}.new`, file);
  replaced.set();
  expect(await first).toMatchObject({ status: 'passing', output: 'old\n' });
  expect(await run('replaced', { args: [file] })).toMatchObject({ status: 'critical', output: 'new\n' });
  rmSync(folder, { recursive: true });
});

function definitionKeys(script: BadScript, sleep: string): object {
  return {
    args: ['/bin/sh', '-c', script.script(sleep)],
    timeout: script.hangs ? '1s' : '60s',
    kill_after: '100ms',
    ...script.keys,
  };
}

/** Misbehaving servers, with the keys of a check for each. */
const servers: ReadonlyArray<readonly [name: string, keys: () => Promise<object>]> = [
  [
    'sends one byte after the other',
    async () =>
      url(
        await httpServer((_request, response) => {
          const timer = setInterval(() => response.write('x'), 20);
          response.once('close', () => clearInterval(timer));
        }),
        '1s',
        { body: 'ready' },
      ),
  ],
  [
    'redirects to itself',
    async () =>
      url(await httpServer((_request, response) => response.writeHead(302, { Location: '/' }).end())),
  ],
  [
    'truncates the body',
    async () =>
      url(
        await tcpServer((socket) =>
          socket.once('data', () => socket.end('HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\nhalf')),
        ),
        '10s',
        { body: 'half' },
      ),
  ],
  ['never responds', async () => url(await tcpServer(), '1s')],
  ['is not running', async () => url(await closedPort())],
  [
    'has an expired certificate',
    async () => ({ http: `https://localhost:${await httpsServer('expired', () => {})}/` }),
  ],
  [
    'has the certificate of another host',
    async () => ({ http: `https://localhost:${await httpsServer('other', () => {})}/` }),
  ],
  [
    'never completes the TLS handshake',
    async () => ({ http: `https://127.0.0.1:${await tcpServer()}/`, timeout: '1s' }),
  ],
  [
    'is a name server and never responds',
    async () => ({ dns: 'web.test', dns_server: `127.0.0.1:${await udpServer(null)}`, timeout: '1s' }),
  ],
];

function url(port: number, timeout = '10s', assert?: object): object {
  return { http: `http://127.0.0.1:${port}/`, timeout, assert };
}

test.each(servers)('a server that %s', async (_name, keys) => {
  const targets = await keys();
  const descriptors = openFiles() + healthyChecks;
  expect(await run('server', targets)).toMatchObject({
    status: 'critical',
    output: expect.stringMatching(/./),
  });
  await nothingIsLeft(descriptors, 'no such sleep');
});

test('a server that sends a gigabyte', async () => {
  let sent = 0;
  const port = await httpServer((_request, response) => {
    const chunk = Buffer.alloc(1_048_576, 'x');
    const pump = () => {
      while (sent < 1_024 && response.write(chunk)) sent++;
    };
    response.on('drain', pump);
    pump();
  });
  const descriptors = openFiles() + healthyChecks;
  const result = await run('gigabyte', { http: `http://127.0.0.1:${port}/` });
  expect(result.status).toBe('passing');
  expect(result.output.length).toBeLessThan(4_300);
  expect(sent).toBeLessThan(100);
  await nothingIsLeft(descriptors, 'no such sleep');
});

function expectHealthyChecks(): void {
  const runs = reports.filter(({ definition }) => definition.id.startsWith('healthy'));
  expect(runs.filter(({ result }) => result.status !== 'passing')).toEqual([]);
  const views = runner.views().filter(({ definition }) => definition.id.startsWith('healthy'));
  expect(views.map(({ status }) => status)).toEqual(Array(healthyChecks).fill('passing'));
}

test('the checks of a healthy service are passing all the time', () => {
  expectHealthyChecks();
});

const minutes = Number(process.env.ROLLCALL_TORTURE_MINUTES ?? 0);

// The long run is no part of the suite, so it is not reported as skipped.
if (minutes > 0)
  test(
    `memory and open files do not grow in ${minutes} minutes`,
    async () => {
      const targets = await Promise.all(servers.map(([, keys]) => keys()));
      const round = () =>
        Promise.all([
          ...badScripts.map((script, index) =>
            run(`script-${index}`, definitionKeys(script, sleepDuration())),
          ),
          ...targets.map((keys, index) => run(`server-${index}`, { ...keys, timeout: '300ms' })),
        ]);
      const end = Date.now() + minutes * 60_000;
      const warmEnd = Date.now() + Math.min(60_000, minutes * 15_000);
      while (Date.now() < warmEnd) await round();
      await spawner.stop();
      const before = { rss: process.memoryUsage.rss(), files: openFiles() };
      reports.length = 0;
      while (Date.now() < end) {
        await round();
        // One round has too few runs of the healthy checks.
        if (reports.length < 60 * (healthyChecks + badScripts.length + servers.length)) continue;
        expectHealthyChecks();
        // At most one run in ten may be late, because the machine may stop for a moment.
        const late = reports.filter(({ startDelayMs }) => startDelayMs >= 500);
        expect(late.length).toBeLessThanOrEqual(reports.length / 10);
        reports.length = 0;
      }
      await spawner.stop();
      await sandbox.killOrphans();
      console.log(
        `rss ${before.rss} → ${process.memoryUsage.rss()}, descriptors ${before.files} → ${openFiles()}`,
      );
      expect(process.memoryUsage.rss()).toBeLessThan(before.rss * 1.1 + 16_777_216);
      expect(openFiles()).toBeLessThanOrEqual(before.files + 2 * healthyChecks);
    },
    (minutes + 2) * 60_000,
  );
