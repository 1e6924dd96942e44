/**
 * Needs root, Python, and the proxies. The report of a scenario and the logs of its programs are in
 * `.rollcall/network/remote/`.
 */
import { once } from 'node:events';
import { appendFileSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { expect, type TestContext, test } from 'vitest';
import { root } from '../../docs/documents.ts';
import { spawnInNamespaces } from '../namespaces.ts';
import { scenarios } from './scenarios.ts';

const options = { timeout: 600_000 };

// These scenarios mostly wait, so five run at a time. The crowd needs both cores.
test.concurrent.for(Object.keys(scenarios).filter((name) => name !== 'crowd'))(
  'remote agents behind real NAT: %s',
  options,
  run,
);
test.for(['crowd'])('remote agents behind real NAT: %s', options, run);

async function run(name: string, { onTestFinished }: TestContext): Promise<void> {
  const folder = `${root}.rollcall/network/remote/${name}`;
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const main = `${root}test/network/remote/main.ts`;
  const child = spawnInNamespaces([main, name, folder]);
  onTestFinished(() => void child.kill('SIGKILL'));
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (data) => appendFileSync(`${folder}/report.txt`, data));
  const [status] = await once(child, 'close');
  expect(status, readFileSync(`${folder}/report.txt`, 'utf8')).toBe(0);
}
