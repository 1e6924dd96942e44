/**
 * Three real servers with a bug in their state machine, which a preloaded module adds, and the repair with
 * `operator skip-entry`.
 */
import { chown, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { run, type TestAgent, TestFleet } from '../agents.ts';
import { CountingWebhook } from '../counting-webhook.ts';
import { poisonBug } from './poison-bug.ts';

test('servers that stop at the record of an agent send an alarm, and run again after `operator skip-entry`', async () => {
  const fleet = await TestFleet.create();
  const webhook = new CountingWebhook();
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    await fleet.stop();
    webhook.stop();
  });
  await writeFile(join(fleet.folder, 'bug.cjs'), poisonBug);
  vi.stubEnv('NODE_OPTIONS', `--require "${join(fleet.folder, 'bug.cjs')}"`);
  const config = join(fleet.folder, 'notify.json');
  const receivers = [{ name: 'ops', type: 'webhook', url: await webhook.start() }];
  await writeFile(config, JSON.stringify({ notify: { receivers, routes: [{ receiver: 'ops' }] } }));
  const servers = await fleet.startServers(3, ['--config', config]);
  const web = await fleet.start('web', ['--join', servers[0]!.gossip]);
  const register = (Name: string) =>
    web.fetch('PUT', '/v1/agent/check/register', { Name, TTL: '1h', Status: 'passing', Notes: 'hunter2' });
  const alarms = (kind: string) =>
    [...webhook.accepted.values(), ...webhook.repeated].filter(({ Kind }) => Kind === kind);
  await fleet.until('web has joined', () => web.get('/v1/catalog/node/web').then(Boolean));

  await register('poison');
  const first = await Promise.race(servers.map((server) => server.process.ended.then(() => server)));
  await register('innocent');
  const log = first.process.lines.join('\n');
  const index = /skip-entry (\d+) --data-dir/.exec(log)![1]!;
  expect(log).toMatch(/cannot apply Raft log entry \d+ \((journal|sync) of node web\)/);
  expect(log).toMatch(/TypeError: a test bug.*applyBody/s);
  expect(log).toContain('notes: string(7)');
  expect(log).not.toContain('hunter2');
  expect(alarms('quorum_lost')[0]?.Text).toContain(`rollcall operator skip-entry ${index} `);

  const skip = (server: TestAgent, entry: string) =>
    run('operator', 'skip-entry', entry, '--data-dir', server.folder);
  expect(await skip(first, '1')).toEqual({
    exitCode: 1,
    lines: [expect.stringContaining(`entry ${index}, not 1`)],
  });
  if (process.getuid?.() === 0) {
    const meta = join(first.folder, 'meta.json');
    const { gid } = await stat(meta);
    await chown(meta, 65_534, gid);
    expect((await skip(first, index)).lines.join()).toContain("sudo -u '#65534'");
    await chown(meta, 0, gid);
  }

  // The operator follows the message of each server that exits. The agent may have sent its record to a
  // second leader.
  const skipped = new Set<string>();
  await fleet.until('the other check of the agent has arrived, and the alarm has ended', async () => {
    for (const server of servers.filter(({ process }) => !process.running)) {
      await server.process.ended;
      const entry = /skip-entry (\d+) --data-dir/.exec(server.process.lines.join('\n'))![1]!;
      expect((await skip(server, entry)).exitCode).toBe(0);
      skipped.add(entry);
      server.restart();
    }
    const logs = await Promise.all(servers.map((server) => events(server)));
    return (
      logs.every((each) => each.some(({ Check }) => Check === 'innocent')) && alarms('quorum_back').length > 0
    );
  });
  expect(skipped.size).toBeLessThanOrEqual(3);
  const logs = await fleet.until('all servers have the same events', async () => {
    const all = await Promise.all(servers.map((server) => events(server)));
    return new Set(all.map((each) => JSON.stringify(each))).size === 1 && all[0];
  });
  const kinds = logs.map(({ Kind }) => Kind);
  expect(kinds.filter((kind) => kind === 'raft.entry_skipped')).toHaveLength(skipped.size);
  expect(kinds).toContain('journal.lost');
  expect(logs.filter(({ Check }) => Check === 'poison')).toEqual([]);
  expect(servers.map(({ process }) => process.running)).toEqual([true, true, true]);
});

/** All events of a server that responds, including those after gaps. */
async function events(server: TestAgent, after = 0): Promise<HealthEvent[]> {
  const answer = await server.fetch('GET', `/v1/events?after=${after}&wait=0s`).catch(() => null);
  const next = /the next available event is (\d+)/.exec(answer?.body ?? '')?.[1];
  if (next !== undefined) return events(server, Number(next) - 1);
  const page = answer?.status === 200 ? (JSON.parse(answer.body) as HealthEvent[]) : [];
  return page.length === 0 ? [] : [...page, ...(await events(server, page.at(-1)!.Offset))];
}
