/** The built program, with another value in `process.platform`. No real macOS or Windows is involved. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { program } from '../../launcher/command.ts';

function runOn(platform: string, args: string[], code = '') {
  const preload = `Object.defineProperty(process, 'platform', { value: '${platform}' }); ${code}`;
  const url = `data:text/javascript,${encodeURIComponent(preload)}`;
  return execa(process.execPath, ['--import', url, program, ...args], { reject: false, all: true });
}

test('on Windows, the command prints one sentence', async () => {
  expect(
    await runOn('win32', ['agent', '--dev'], 'delete process.getuid; delete process.geteuid'),
  ).toMatchObject({
    exitCode: 1,
    all: 'rollcall does not run on Windows: it needs Linux or WSL 2.',
  });
});

test('on macOS, a memory check says that it needs Linux, and the system resolves names', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'rollcall-macos-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const file = join(folder, 'checks.yaml');
  await writeFile(
    file,
    'checks: [{id: a, memory: true, interval: 1m}, {id: b, tcp: "db.vpn.invalid:1", interval: 1m}]',
  );
  const vpn = `process.getBuiltinModule('dns').promises.lookup = async () => [{ address: '127.0.0.1', family: 4 }]`;
  const { all } = await runOn('darwin', ['check', 'test', file], vpn);
  expect(all).toContain('the check type memory needs Linux');
  expect(all).toContain('connection refused');
  expect(all).not.toContain('lookup db.vpn.invalid');
});
