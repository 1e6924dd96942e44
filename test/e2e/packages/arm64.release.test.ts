/** Runs the package for arm64 under qemu-user, with the libraries of Debian's cross compiler. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { describeWithPeers } from '../../peers.ts';
import { freePorts } from '../agents.ts';
import { repository, shell } from './installation.ts';

describeWithPeers('the .deb for arm64', ['qemu-aarch64', 'dpkg-deb'], () => {
  test('has an agent that leads, and whose checks follow the host', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'rollcall-arm64-'));
    onTestFinished(() => rm(folder, { recursive: true, force: true }));
    await shell(repository, 'npm run package -- arm64 deb --fast --output "$OUTPUT"', {
      OUTPUT: `${folder}/built`,
    });
    await shell(
      folder,
      'dpkg-deb --extract built/*_arm64.deb root && mv root/usr/lib/rollcall/bin/node node-arm64',
    );
    // Without binfmt_misc, the kernel cannot start this Node.js. So a script takes its place, also for the
    // agent's child processes.
    const bin = join(folder, 'root/usr/lib/rollcall/bin');
    const preload = join(folder, 'exec-path.cjs');
    await writeFile(preload, `process.execPath = ${JSON.stringify(`${bin}/node`)};`);
    const emulator = `qemu-aarch64 -L /usr/aarch64-linux-gnu '${folder}/node-arm64' --require '${preload}'`;
    await writeFile(`${bin}/node`, `#!/bin/sh\nexec ${emulator} "$@"\n`, { mode: 0o755 });
    expect(await shell(bin, './node --print process.arch')).toBe('arm64');

    const ports = await freePorts();
    const url = `http://127.0.0.1:${ports.http}`;
    const backup = join(folder, 'backup.tar');
    await writeFile(backup, '');
    await writeFile(
      join(folder, 'checks.yaml'),
      `enable_local_script_checks: true
checks:
  - {id: backup, args: [/bin/sh, -c, 'test -e "${backup}" || exit 2'], interval: 2s, timeout: 1m}
  - {id: leader, http: "${url}/v1/status/leader", interval: 2s, timeout: 1m}
  - {id: memory, memory: true, interval: 2s, timeout: 1m}
`,
    );
    const agent = execa({ cwd: folder, reject: false, stderr: 'inherit' })`${bin}/rollcall agent --dev
      --node arm --config checks.yaml --http-port ${ports.http} --dns-port ${ports.dns}
      --serf-port ${ports.serf} --server-port ${ports.server}`;
    onTestFinished(async () => {
      agent.kill('SIGKILL');
      await agent;
    });
    // The catalog has a result only after the leader has committed it.
    const statuses = async () => {
      const response = await fetch(`${url}/v1/health/node/arm`);
      const checks = (await response.json()) as Array<{ CheckID: string; Status: string }>;
      return Object.fromEntries(checks.map(({ CheckID, Status }) => [CheckID, Status]));
    };
    await expect
      .poll(statuses, { timeout: 240_000, interval: 500 })
      .toMatchObject({ backup: 'passing', leader: 'passing', memory: 'passing' });
    await rm(backup);
    await expect.poll(statuses, { interval: 500 }).toMatchObject({ backup: 'critical' });
    expect(await shell(bin, `./rollcall members --http-addr ${url}`)).toMatch(/arm.*alive/);
  });
});
