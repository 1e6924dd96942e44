import { spawn } from 'node:child_process';
import { chmodSync, copyFileSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { hostFacts } from '../../../checks/host/host-facts.ts';
import { hostProcesses } from '../../../checks/host/process/processes.ts';
import { processCheck } from '../../../checks/types/process.ts';
import type { FileFacts, RunningProcess } from '../../../proto/runtime/check-host.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import type { SpecOf } from '../../../proto/schema/definitions.ts';
import { skipWithoutLinux } from '../../linux.ts';
import { untilExecuted } from '../../until-executed.ts';
import { define } from '../fakes.ts';
import { context } from '../real-host.ts';

const init = running('systemd', '/usr/lib/systemd/systemd', '/sbin/init');

function running(name: string, executable: string | null, ...argv: string[]): RunningProcess {
  const folder = executable === null ? null : '/srv/shop';
  return { pid: 1, startTicks: 1, parentPid: 1, name, argv, executable, folder };
}

const links: Readonly<Record<string, string>> = {
  '/usr/bin/java': '/usr/lib/jvm/17/bin/java',
  '/usr/sbin/mysqld': '/usr/sbin/mariadbd',
  '/bin/crond': '/bin/busybox',
  '/bin/httpd': '/bin/busybox',
  '/usr/local/bin/worker': '/srv/shop/worker.py',
};

async function file(path: string): Promise<FileFacts> {
  return { path: links[path] ?? path, mode: 0o755, uid: 0, isFile: true, modifiedWallMs: 0 };
}

async function resultOf(processes: readonly RunningProcess[], keys: object) {
  const { spec } = define({ interval: '10s', ...keys });
  const facts = { processes: async () => processes, file };
  return processCheck(facts, hostClock()).run(spec as SpecOf<'process'>, context());
}

const nginx = [
  running('nginx', '/usr/sbin/nginx', 'nginx: master process /usr/sbin/nginx -g daemon off;'),
  running('nginx', '/usr/sbin/nginx', 'nginx: worker process'),
];
const crond = running('crond', '/bin/busybox', 'crond', '-f');
const python = '/usr/bin/python3.11';

test.each<[string, RunningProcess[], string, number]>([
  ['a program that rewrites its title', nginx, '/usr/sbin/nginx', 2],
  ['the name of such a program', nginx, 'nginx', 2],
  ['another program of that name', nginx, '/opt/nginx/sbin/nginx', 0],
  ['a title that hides even the name', [running('main', '/usr/bin/beam.smp', 'rabbit@web-1')], 'beam.smp', 1],
  [
    'a symbolic link to the program',
    [running('java', links['/usr/bin/java']!, 'java', '-jar', 'a.jar')],
    '/usr/bin/java',
    1,
  ],
  [
    'a symbolic link with another name',
    [running('mariadbd', '/usr/sbin/mariadbd', '/usr/sbin/mariadbd')],
    '/usr/sbin/mysqld',
    1,
  ],
  ['a program of busybox', [crond], '/bin/crond', 1],
  ['another program of busybox', [crond], '/bin/httpd', 0],
  [
    'a program that is part of busybox',
    [running('busybox', '/bin/busybox', 'busybox', 'httpd')],
    '/bin/httpd',
    1,
  ],
  [
    'a script by its path',
    [running('python3', python, 'python3', '-u', '/srv/shop/worker.py')],
    '/srv/shop/worker.py',
    1,
  ],
  [
    'a script by a symbolic link',
    [running('python3', python, 'python3', '/srv/shop/worker.py')],
    '/usr/local/bin/worker',
    1,
  ],
  [
    'a script that was started in its folder',
    [running('node', '/usr/bin/node', 'node', 'server.js')],
    '/srv/shop/server.js',
    1,
  ],
  [
    'a script of that name in another folder',
    [running('node', '/usr/bin/node', 'node', 'server.js')],
    '/srv/api/server.js',
    0,
  ],
  ['the name of a script', [running('node', '/usr/bin/node', 'node', 'server.js')], 'server.js', 1],
  [
    'the interpreter of a script',
    [running('python3', python, '/usr/bin/python3', 'a.py')],
    '/usr/bin/python3.11',
    1,
  ],
  [
    'a script that only occurs in the arguments',
    [running('vim', '/usr/bin/vim', 'vim', '/srv/a.py')],
    '/srv/a.py',
    0,
  ],
  [
    'a shell with the name as an argument',
    [running('sh', '/usr/bin/dash', 'sh', '-c', '/usr/sbin/nginx')],
    'nginx',
    0,
  ],
  [
    'a script of a shell with options',
    [running('bash', '/usr/bin/bash', 'bash', '-e', '/srv/a.sh')],
    '/srv/a.sh',
    1,
  ],
  [
    'a Java archive',
    [running('java', links['/usr/bin/java']!, 'java', '-Xmx1g', '-jar', '/srv/a.jar')],
    '/srv/a.jar',
    1,
  ],
  // The agent cannot read the executables of other users' processes.
  [
    'a hidden executable with a rewritten title',
    [running('nginx', null, 'nginx: worker process')],
    '/usr/sbin/nginx',
    1,
  ],
  [
    'a hidden executable that was started by a symbolic link',
    [running('java', null, '/usr/bin/java')],
    '/usr/lib/jvm/17/bin/java',
    1,
  ],
  ['a hidden executable at another path', [running('app', null, '/opt/v1/bin/app')], '/opt/v2/bin/app', 0],
  ['a kernel thread by its name', [running('nfsd', null)], 'nfsd', 1],
  ['a kernel thread, which has no path', [running('nfsd', null)], '/usr/sbin/nfsd', 0],
  [
    'a long name that the kernel truncates',
    [running('a-program-with-', null, 'title')],
    'a-program-with-a-long-name',
    1,
  ],
  [
    'a long name with the same beginning as another program',
    [running('prometheus-node', '/usr/bin/prometheus-node-exporter', 'prometheus-node-exporter')],
    'prometheus-node-proxy',
    0,
  ],
])('process: %s is counted correctly', async (_case, processes, program, count) => {
  const { metrics } = await resultOf([init, ...processes], { process: program });
  expect(metrics).toMatchObject([{ name: 'count', value: count }]);
});

test.each([
  [{ process: 'nginx' }, 'passing'],
  [{ process: 'nginx', process_max: 1 }, 'critical'],
  [{ process: 'nginx', process_min: 3 }, 'critical'],
  [{ process: 'redis-server' }, 'critical'],
  [{ process: 'redis-server', process_min: 0 }, 'passing'],
])('process: %j is %s with two processes of nginx', async (keys, status) => {
  expect(await resultOf([init, ...nginx], keys)).toMatchObject({ status });
});

test('process: hidden processes of other users give a warning instead of critical', async () => {
  const own = { ...running('node', '/usr/bin/node', 'node'), pid: 4711 };
  expect(await resultOf([own], { process: 'nginx' })).toMatchObject({
    status: 'warning',
    output: expect.stringContaining('/proc is mounted with hidepid'),
  });
  expect(await resultOf([own], { process: 'node' })).toMatchObject({ status: 'passing' });
});

const folder = mkdtempSync(join(tmpdir(), 'process-'));
afterAll(() => rmSync(folder, { recursive: true }));

test('process: real processes are found after an upgrade, by a symbolic link, and as a script', async (t) => {
  skipWithoutLinux(t);
  const program = join(folder, 'shop-server');
  const link = join(folder, 'shop');
  const script = join(folder, 'worker');
  copyFileSync('/bin/sleep', program);
  symlinkSync(program, link);
  writeFileSync(script, '#!/bin/sh\nread line\n');
  chmodSync(script, 0o755);
  const children = [
    spawn(link, ['100'], { argv0: 'shop: main process', stdio: 'ignore' }),
    spawn(script, { stdio: ['pipe', 'ignore', 'ignore'] }),
  ];
  try {
    await Promise.all(children.map((child) => untilExecuted(child)));
    rmSync(program);
    copyFileSync('/bin/sleep', program);
    const checkType = processCheck(hostFacts(hostProcesses()), hostClock());
    for (const path of [program, link, script]) {
      const { spec } = define({ process: path, interval: '10s' });
      expect(await checkType.run(spec as SpecOf<'process'>, context())).toMatchObject({
        metrics: [{ value: 1 }],
      });
    }
  } finally {
    for (const child of children) child.kill('SIGKILL');
  }
});
