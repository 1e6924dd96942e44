/** `test/hosts/scenarios/service.hosts.ts` checks the same with a real systemd. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { serviceManager } from '../../../../agent/run/daemon/service-manager.ts';
import { silent } from '../../../server/fakes.ts';

function folderWithNotify(): string {
  const folder = mkdtempSync(join(tmpdir(), 'rollcall-notify-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const script = `#!/bin/sh\necho "$NOTIFY_SOCKET $*" >>${folder}/messages\n`;
  writeFileSync(join(folder, 'systemd-notify'), script, { mode: 0o755 });
  return folder;
}

test('systemd gets the messages in order, and scripts of checks do not get its socket', async () => {
  const folder = folderWithNotify();
  const env = { PATH: `${folder}:${process.env.PATH}`, NOTIFY_SOCKET: '/run/x', WATCHDOG_USEC: '200000' };
  const manager = serviceManager(silent, env);
  expect(Object.keys(env)).toEqual(['PATH']);
  const messages = () => readFileSync(join(folder, 'messages'), { encoding: 'utf8', flag: 'a+' });
  manager.ready();
  await expect.poll(messages, { timeout: 60_000 }).toMatch(/^\/run\/x READY=1\n(\/run\/x WATCHDOG=1\n)+$/);
  manager.reloading();
  manager.ready();
  manager.stopping();
  await expect
    .poll(messages, { timeout: 60_000 })
    .toMatch(/RELOADING=1\n\/run\/x READY=1\n\/run\/x STOPPING=1\n$/);
});

test('without systemd, no program is started', () => {
  const env = { PATH: folderWithNotify() };
  const manager = serviceManager(silent, env);
  manager.ready();
  manager.stopping();
  expect(env).toEqual({ PATH: env.PATH });
});
