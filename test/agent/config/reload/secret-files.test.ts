import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { watchSecretFiles } from '../../../../agent/config/reload/secret-files.ts';
import type { Clock } from '../../../../proto/runtime/host.ts';

test('a secret file that arrives or is replaced is a change, and one that stays or disappears is none', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'secret-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'token');
  const replace = () => {
    writeFileSync(`${path}.new`, 'secret');
    renameSync(`${path}.new`, path);
  };
  const stop = new AbortController();
  const steps = [replace, () => {}, replace, () => rmSync(path), () => stop.abort()];
  let step = 0;
  const after: Clock['after'] = (_, run) => {
    const timer = setImmediate(() => {
      steps[step++]!();
      run();
    });
    return { cancel: () => clearImmediate(timer) };
  };
  const changedAt: number[] = [];
  const clock = { after, wallMs: Date.now, nowMs: () => 0 } as Clock;
  await watchSecretFiles(
    () => [path],
    async () => void changedAt.push(step),
    clock,
    stop.signal,
  );
  expect(changedAt).toEqual([1, 3]);
});
