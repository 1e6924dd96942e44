/**
 * What rollcall exists for, with real processes: three servers, an agent with checks from YAML, and a
 * subscriber.
 */

import { spawn } from 'node:child_process';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import type { HealthEvent } from '../proto/schema/event.ts';
import { type TestAgent, TestFleet } from './e2e/agents.ts';
import { serve } from './http/serve.ts';
import { program } from './launcher/command.ts';

test('a subscriber hears once and in order of a failed script check, a failed URL check and a killed agent', async () => {
  const fleet = await TestFleet.create();
  onTestFinished(() => fleet.stop());
  const shop = await startShop();
  const backup = join(fleet.folder, 'backup.tar');
  await writeFile(backup, '');
  const config = join(fleet.folder, 'checks.yaml');
  await writeFile(
    config,
    `enable_local_script_checks: true
checks:
  - id: backup
    args: [/bin/sh, -c, 'test -e "${backup}" || exit 2']
    interval: 1s
    timeout: 30s
  - id: shop
    http: ${shop.url}
    interval: 1s
    timeout: 30s
`,
  );
  const servers = await fleet.startServers(3);
  const web = await fleet.start('web', ['--join', servers[0]!.gossip, '--config', config]);
  const received = subscribe(servers[2]!);
  const statusesOf = (check: string) =>
    received.flatMap(({ Kind, Check, To }) =>
      Kind.startsWith('check.') && Check === check && To !== 'pending' ? [To] : [],
    );
  const statuses = () => ({ backup: statusesOf('backup'), shop: statusesOf('shop') });
  await expect.poll(statuses).toEqual({ backup: ['passing'], shop: ['passing'] });

  await rm(backup);
  await expect.poll(statuses).toEqual({ backup: ['passing', 'critical'], shop: ['passing'] });
  shop.status = 503;
  await expect.poll(() => statusesOf('shop')).toEqual(['passing', 'critical']);
  shop.status = 200;
  await expect.poll(() => statusesOf('shop')).toEqual(['passing', 'critical', 'passing']);

  await web.process.kill();
  await expect
    .poll(() => received.filter(({ Kind }) => Kind === 'node.failed'))
    .toMatchObject([{ Node: 'web', Evidence: { Reason: 'refused' } }]);
  expect(statuses()).toEqual({ backup: ['passing', 'critical'], shop: ['passing', 'critical', 'passing'] });
  expect(received.map(({ Offset }) => Offset)).toEqual(received.map((_, index) => index + 1));
});

/** A web site that answers every request with `status`. */
async function startShop(): Promise<{ readonly url: string; status: number }> {
  const { url } = await serve(() => ({ status: shop.status }));
  const shop = { url: `${url}/`, status: 200 };
  return shop;
}

/** Runs `rollcall events --follow`. Each event that the command prints is added to the returned array. */
function subscribe({ url }: TestAgent): readonly HealthEvent[] {
  const args = ['events', '--follow', '--after', '0', '--format', 'json', '--http-addr', url];
  const command = spawn(process.execPath, [program, ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => void command.kill('SIGKILL'));
  const events: HealthEvent[] = [];
  createInterface(command.stdout).on('line', (line) => {
    const record = JSON.parse(line);
    // On a slow machine, the stream can be idle for long enough to report its position.
    if (!('Position' in record)) events.push(record);
  });
  return events;
}
