/** Runs the demo of the README. */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { agentNames, ask } from '../../examples/demo/fleet.ts';
import { ManagedProcess } from '../../examples/demo/process.ts';
import { until } from './agents.ts';

const demo = fileURLToPath(new URL('../../dist/examples/demo/demo.js', import.meta.url));

test('all steps of npm run demo -- --script succeed', { timeout: 150_000 }, async () => {
  const process = new ManagedProcess('demo', [demo, '--script']);
  const exitCode = await process.ended;
  expect(exitCode, process.lines.join('\n')).toBe(0);
  expect(process.lines.at(-1)).toMatch(/^all steps succeeded in \d+ s$/);
});

test('the demo shows the event of a killed process, and its agents end when it is killed itself', async () => {
  const TMPDIR = await mkdtemp(join(tmpdir(), 'rollcall-e2e-'));
  const running = new ManagedProcess('demo', [demo], { TMPDIR });
  onTestFinished(async () => {
    await running.stop();
    await rm(TMPDIR, { recursive: true, force: true, maxRetries: 10 });
  });
  const printed = (pattern: RegExp) =>
    until(`the demo prints ${pattern}`, () => {
      expect(running.running, running.lines.join('\n')).toBe(true);
      return pattern.exec(running.lines.join('\n')) ?? undefined;
    });
  const [, pid] = await printed(/kill -9 (\d+) +# web-2/);
  process.kill(Number(pid), 'SIGKILL');
  await printed(/node\.failed +web-2/);
  await running.kill();
  for (const name of agentNames) {
    await until(`${name} ends`, async () => (await ask(name, '/v1/agent/members')) === undefined);
  }
});

test('the demo rejects an unknown argument', async () => {
  const process = new ManagedProcess('demo', [demo, '--scrpt']);
  expect(await process.ended).toBe(2);
});
