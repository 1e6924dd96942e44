import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test, vi } from 'vitest';
import { skipWithoutLinux } from '../../../linux.ts';
import { AgentHarness } from '../../agent-harness.ts';

test('a single server on a real disk makes its frequent saves in the runtime folder', async (t) => {
  skipWithoutLinux(t);
  const parent = mkdtempSync(`${tmpdir()}/runtime-`);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(parent, { recursive: true });
  });
  mkdirSync(`${parent}/rollcall`);
  vi.stubEnv('RUNTIME_DIRECTORY', `${parent}/rollcall`);
  const harness = new AgentHarness();
  harness.write('');
  await harness.start();
  await expect
    .poll(() => readdirSync(`${parent}/rollcall`), { timeout: 30_000 })
    .toEqual(expect.arrayContaining(['last-leader.recent.json', 'run-history.recent.json']));
});
