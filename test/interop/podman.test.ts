/**
 * The `container` check against a real Podman, through its Docker socket. The image is only BusyBox, so no
 * registry is needed.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { hostLookup } from '../../checks/host/dns/lookup.ts';
import { hostHttp } from '../../checks/host/network/http.ts';
import { containerCheck } from '../../checks/types/container.ts';
import { hostClock } from '../../proto/runtime/host-clock.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { define } from '../checks/fakes.ts';
import { context } from '../checks/real-host.ts';
import { describeWithPeers, findProgram } from '../peers.ts';

const execute = promisify(execFile);
let folder = '';
let service: ChildProcess | undefined;

const socketPath = () => join(folder, 'podman.sock');
const globalOptions = () => [
  ...['root', 'runroot', 'tmpdir'].map((name) => `--${name}=${join(folder, name)}`),
  ...['--storage-driver=vfs', '--cgroup-manager=cgroupfs', '--runtime=runc', '--events-backend=file'],
];

/** Podman's helper conmon writes a file into the current folder when memory runs out. */
async function podman(...args: string[]): Promise<string> {
  return (await execute('podman', [...globalOptions(), ...args], { cwd: folder })).stdout.trim();
}

function start(name: string, script: string, ...options: string[]): Promise<string> {
  // Podman's default limits are higher than some test machines allow.
  const limits = ['--ulimit=nofile=1024:1024', '--ulimit=nproc=1024:1024'];
  return podman(
    'run',
    '--detach',
    '--network=none',
    `--name=${name}`,
    ...limits,
    ...options,
    'box',
    '/busybox',
    'sh',
    '-c',
    script,
  );
}

/** Returns a function that runs the same check each time, as an agent does. */
function check(keys: object) {
  const checkType = containerCheck(
    hostHttp(hostLookup()),
    hostClock(),
    [join(folder, 'docker.sock'), socketPath()],
    async () => '',
  );
  const spec = define({ interval: '30s', ...keys }).spec as SpecOf<'container'>;
  const memory = new Map<string, unknown>();
  return () => checkType.run(spec, context({ memory }));
}

async function statuses(run: ReturnType<typeof check>): Promise<Record<string, string>> {
  return Object.fromEntries((await run()).items!.map(({ name, status }) => [name, status]));
}

const wait = '/busybox sleep 600';

describeWithPeers('container checks with Podman', ['podman', 'runc', 'busybox'], () => {
  describe.runIf(process.getuid?.() === 0)('as root, which Podman needs here', () => {
    beforeAll(async () => {
      folder = mkdtempSync(join(tmpdir(), 'podman-'));
      mkdirSync(join(folder, 'image/bin'), { recursive: true });
      symlinkSync('/busybox', join(folder, 'image/bin/sh'));
      copyFileSync(findProgram('busybox')!, join(folder, 'image/busybox'));
      await execute('tar', ['-C', 'image', '-cf', 'image.tar', '.'], { cwd: folder });
      await podman('import', 'image.tar', 'box');
      const args = [...globalOptions(), 'system', 'service', '--time=0', `unix://${socketPath()}`];
      service = spawn('podman', args, { cwd: folder, stdio: 'ignore' });
      await vi.waitUntil(() => existsSync(socketPath()), 60_000);
    });

    afterAll(async () => {
      if (service?.kill()) await once(service, 'exit');
      await podman('rm', '--all', '--force', '--time=0');
      // Podman's helpers may still be cleaning up.
      rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
    });

    test('a crash is critical and a stop is not, although the exit codes are the same', async () => {
      const run = check({ container: 'exit-*', exclude: ['*-excluded'] });
      await run();
      await start('exit-crashed', 'exit 3');
      await start('exit-done', 'exit 0');
      await start('exit-excluded', 'exit 3');
      await start(
        'exit-memory',
        '/busybox dd if=/dev/zero of=/dev/null bs=256M',
        '--memory=16m',
        '--memory-swap=16m',
      );
      await start('exit-stopped-3', `trap 'exit 3' TERM; echo ready; ${wait} & wait`);
      for (const name of ['exit-stopped-137', 'exit-killed-by-user', 'exit-killed-by-host'])
        await start(name, wait);
      await expect.poll(() => podman('logs', 'exit-stopped-3')).toBe('ready');
      await podman('stop', 'exit-stopped-3');
      await podman('stop', '--time=0', 'exit-stopped-137');
      await podman('kill', 'exit-killed-by-user');
      process.kill(
        Number(await podman('inspect', '--format={{.State.Pid}}', 'exit-killed-by-host')),
        'SIGKILL',
      );

      await expect
        .poll(() => statuses(run), { interval: 500 })
        .toEqual({
          'exit-crashed': 'critical',
          'exit-done': 'passing',
          'exit-killed-by-host': 'critical',
          'exit-killed-by-user': 'passing',
          'exit-memory': 'critical',
          'exit-stopped-137': 'passing',
          'exit-stopped-3': 'passing',
        });
      expect((await check({ container: 'exit-stopped-3' })()).output).toBe(
        'Container exit-stopped-3 was stopped on purpose (exit code 3)',
      );

      await podman('rm', 'exit-crashed');
      expect(await statuses(run)).not.toHaveProperty('exit-crashed');
      expect(await check({ container: 'exit-crashed' })()).toMatchObject({
        status: 'critical',
        output: `There is no container named exit-crashed at ${socketPath()}`,
      });
    });

    test('an unhealthy container is critical, with the output of its health check', async () => {
      const command = 'echo no database; exit 1';
      await start('web', wait, `--health-cmd=${command}`, '--health-retries=1', '--health-interval=disable');
      await expect(podman('healthcheck', 'run', 'web')).rejects.toThrow();
      expect(await check({ container: 'web' })()).toMatchObject({
        status: 'critical',
        output: 'Container web is unhealthy: no database',
      });
    });

    test('a container that stays up after a burst of restarts passes', async () => {
      // The container crashes three times and then stays up.
      await start(
        'loop',
        `echo >>/starts; [ $(/busybox wc -l </starts) -gt 3 ] || exit 2; echo up; ${wait}`,
        '--restart=always',
      );
      await expect.poll(() => podman('logs', 'loop'), { interval: 500 }).toBe('up');
      expect(await check({ container: 'loop' })()).toMatchObject({
        status: 'passing',
        output: 'Container loop is running, restarts: 3',
      });
    });
  });
});
