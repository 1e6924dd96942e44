/** A process without free file descriptors. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const built = (path: string) => fileURLToPath(new URL(`../../dist/${path}`, import.meta.url));

const program = `
  import { closeSync, openSync } from 'node:fs';
  import { hostProcesses } from '${built('checks/host/process/processes.js')}';
  import { hostSpawner } from '${built('checks/host/process/spawner.js')}';
  import { loadSafely } from '${built('proto/runtime/open-files.js')}';
  const request = { argv: ['/bin/true'], env: {}, timeoutMs: 5000, killAfterMs: 100, outputBytesMax: 100 };
  const results = [];
  const run = async () => {
    const { exitCode, startError } = await hostSpawner().run(request);
    const module = await loadSafely(() => import('${built('proto/time/cron.js')}')).then(() => 'loaded', ({ code }) => code);
    const processes = await hostProcesses().list().then(() => 'listed', ({ code }) => code);
    results.push([exitCode, startError ?? null, module, processes]);
  };
  const held = [];
  try { for (;;) held.push(openSync('/dev/null')); } catch {}
  await run();
  for (const file of held) closeSync(file);
  await run();
  console.log(JSON.stringify(results));`;

test('programs and modules that could not be loaded without free file descriptors work again later', async () => {
  const args = [
    '-c',
    'ulimit -n 200 && exec "$@"',
    'sh',
    process.execPath,
    '--input-type=module',
    '-e',
    program,
  ];
  const { stdout } = await promisify(execFile)('/bin/sh', args);
  expect(JSON.parse(stdout)).toEqual([
    [null, 'EMFILE', 'EMFILE', 'EMFILE'],
    [0, null, 'loaded', 'listed'],
  ]);
});
