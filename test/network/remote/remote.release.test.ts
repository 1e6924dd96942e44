/** Needs root, Python, and the proxies. The report of a scenario and the logs of its programs are in `.rollcall/network/remote/`. */
import { once } from 'node:events';
import { appendFileSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { root } from '../../docs/documents.ts';
import { spawnInNamespaces } from '../namespaces.ts';
import { scenarios } from './scenarios.ts';

test.each(Object.keys(scenarios))('remote agents behind real NAT: %s', { timeout: 600_000 }, async (name) => {
  const folder = `${root}.rollcall/network/remote/${name}`;
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const main = `${root}test/network/remote/main.ts`;
  const child = spawnInNamespaces(['--import', `${root}test/strip-types.js`, main, name, folder]);
  onTestFinished(() => void child.kill('SIGKILL'));
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (data) => appendFileSync(`${folder}/report.txt`, data));
  const [status] = await once(child, 'close');
  expect(status, readFileSync(`${folder}/report.txt`, 'utf8')).toBe(0);
});
