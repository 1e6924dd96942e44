import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { collectFiles } from '../../../../agent/cli/backup/collect-files.ts';
import { FilePlan } from '../../../../agent/cli/backup/file-plan.ts';
import { remainingSteps } from '../../../../agent/cli/backup/remaining-steps.ts';
import { RestoredFiles } from '../../../../agent/cli/backup/restored-files.ts';
import type { Backup } from '../../../../proto/runtime/store/backup-file.ts';
import { freePort } from '../../../ports.ts';
import { Terminal } from '../harness.ts';

test('a restore brings back what subscribers, receivers and watches use, and names the rest', async () => {
  const home = mkdtempSync(join(tmpdir(), 'rollcall-steps-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const save = (files: Record<string, string>) => {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(home, name)), { recursive: true });
      writeFileSync(join(home, name), text, { mode: text.startsWith('#!') ? 0o755 : 0o600 });
    }
  };
  const configDir = `${home}/etc`;
  const installed = {
    'units/rollcall.service': `[Service]\nEnvironment=PATH=${home}/bin SET=1\nExecStart=rollcall agent --config ${configDir}`,
    'units/rollcall-subscriber@.service': readFileSync(
      'examples/systemd/rollcall-subscriber@.service',
      'utf8',
    ).replaceAll('/etc/rollcall/', `${home}/`),
  };
  const saved = {
    'subscribers/pager': '#!/usr/bin/env no-such-python\n',
    'subscribers/pager.token': 'token',
    'subscribers/pager.env': 'KEY=1',
    'subscribers/tickets': '#!/bin/sh\n',
    'subscribers/tickets.token': 'token',
    'subscribers/of-other-host.token': 'token',
    'units/rollcall-subscriber@.service.d/all.conf': '[Service]\nUser=root',
    'units/rollcall-subscriber@pager.service.d/own.conf': `[Service]\nUser=no-such-user\nEnvironmentFile=${home}/%i-keys`,
    'pager-keys': 'OTHER=2',
    'bin/send-sms': '#!/bin/sh\n',
    'opt/on-change': '#!/bin/sh\n',
    'slack-url': 'https://example.com/hook',
  };
  save({
    ...installed,
    ...saved,
    'sms.conf': '',
    'units/rollcall.service.wants/rollcall-subscriber@pager.service': '',
  });
  const mailServer = `127.0.0.1:${await freePort()}`;
  const receivers = [
    { name: 'sms', args: ['send-sms', `--config=${home}/sms.conf`] },
    { name: 'chat', url: `\${file:${home}/slack-url}` },
    { name: 'mail', server: mailServer, username: `\${env:SET}`, password: `\${env:UNSET}` },
  ];
  const settings = {
    notify: { receivers },
    watches: [{ type: 'nodes', handler: `${home}/opt/on-change -v` }],
  };
  const io = new Terminal();
  io.env.SYSTEMD_UNIT_PATH = `${home}/units`;
  const collected = await collectFiles(
    { configDir, dataDir: `${home}/data` },
    { settings, errors: [], references: [] },
    io,
  );
  const backup = { ...collected, configDir } as Partial<Backup> as Backup;

  rmSync(home, { recursive: true });
  save(installed);
  const steps = () => remainingSteps(backup, ['pager', 'archive'], { configDir }, io);
  expect((await steps()).FilesNotRestored).toContain(`${home}/subscribers/pager`);
  await new RestoredFiles().write(await FilePlan.of({ backup, configDir, flags: {}, keepsConfig: false }));
  for (const [name, text] of Object.entries(saved)) expect(readFileSync(join(home, name), 'utf8')).toBe(text);
  expect(await steps()).toEqual({
    SubscribersToEnable: ['rollcall-subscriber@pager'],
    DisabledSubscribers: ['rollcall-subscriber@tickets'],
    CursorsWithoutSubscriber: ['archive'],
    BoundToOldServers: [],
    FilesNotRestored: [],
    Missing: [
      `the file ${home}/sms.conf, for the receiver sms`,
      `the server ${mailServer}, for the receiver mail`,
      'the variable UNSET, for the receiver mail',
      'the user no-such-user, for the subscriber pager',
      'the program no-such-python, for the subscriber pager',
    ],
  });
});
