import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { shutdownQuestion, withSoftReboots } from '../../../../agent/run/daemon/host-state.ts';

/** Returns the environment of a service on a host whose `systemctl` runs this script. */
function serviceWith(script: string) {
  const folder = mkdtempSync(join(tmpdir(), 'rollcall-systemctl-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'systemctl'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return { PATH: folder, INVOCATION_ID: '1' };
}

test('each soft-reboot changes the boot id', async () => {
  const ids = [0, 1, 2].map((count) => withSoftReboots('boot', serviceWith(`echo ${count}`)));
  expect(new Set(await Promise.all(ids)).size).toBe(3);
});

test.each([
  ['has had no soft-reboot', 'echo 0'],
  ['does not count soft-reboots', 'true'],
  ['does not answer', 'echo "Failed to connect to bus" >&2; exit 1'],
])('the boot id is the one that release 1.4 has saved if systemd %s', async (_, script) => {
  expect(await withSoftReboots('boot', serviceWith(script))).toBe('boot');
});

test.each([
  ['echo stopping', true],
  ['echo degraded', false],
  ['exit 1', null],
])('if systemctl runs `%s`, the host is shutting down: %s', async (script, isShuttingDown) => {
  expect(await shutdownQuestion(serviceWith(script))!()).toBe(isShuttingDown);
});
