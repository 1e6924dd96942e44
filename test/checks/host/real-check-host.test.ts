import { expect, test } from 'vitest';
import { realCheckHost } from '../../../checks/host/real-check-host.ts';

test('this host has what every check type needs', async () => {
  const ports = realCheckHost('test');
  expect((await ports.facts.load()).cpus).toBeGreaterThan(0);
  const context = {
    checkId: 'c',
    timeoutMs: 5_000,
    outputBytesMax: 100,
    signal: new AbortController().signal,
  };
  const run = await ports.sandbox.run({ args: ['/bin/echo', 'hello'], cwd: '/' }, context);
  expect(run).toMatchObject({ ok: true, result: { exitCode: 0 } });
  await ports.sandbox.stop();
});
