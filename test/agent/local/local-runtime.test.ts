/** The state of the local services and checks after a crash. */
import { expect, test } from 'vitest';
import { writeFileAtomically } from '../../../proto/runtime/store/atomic-file.ts';
import { withChecksum } from '../../../proto/runtime/store/json-checksum.ts';
import { define } from '../../checks/fakes.ts';

import { checks, Host } from './runtime-host.ts';

test('a change that is newer than the saved state survives a crash', async () => {
  const host = new Host();
  await host.start();
  host.runtime.services.running.updateTtl('job', 'passing', 'done');
  await host.clock.settleFor(20_000);
  expect(host.row('door')!.status).toBe('passing');
  host.kinds.status = 'critical';
  host.kinds.output = 'no answer';
  host.runtime.services.running.updateTtl('job', 'warning', 'late');
  host.runtime.services.setMaintenance(null, true, 'kernel');
  while (host.row('door')!.status !== 'critical') await host.clock.settleFor(500);
  await host.acknowledge();
  host.disk.crash('all');

  host.kinds.tookMs = 60_000;
  await host.start();
  expect(host.row('door')).toMatchObject({ status: 'critical', output: 'no answer' });
  expect(host.row('job')).toMatchObject({ status: 'warning', output: 'late' });
  expect(host.row('_node_maintenance')).toMatchObject({ notes: 'kernel' });
  expect(host.runtime.journal.length).toBe(0);
});

test('a check that recovered while the agent was down is passing after its next run', async () => {
  const host = new Host();
  await host.start();
  await host.clock.settleFor(20_000);
  host.kinds.status = 'critical';
  while (host.row('door')!.status !== 'critical') await host.clock.settleFor(500);
  await host.acknowledge();
  host.disk.crash('all');
  host.kinds.status = 'passing';
  await host.start();
  await host.clock.settleFor(20_000);
  expect(host.row('door')!.status).toBe('passing');
  expect(host.runtime.journal.pending(10)).toMatchObject([
    { kind: 'check.status', check: 'door', status: 'passing' },
  ]);
});

test.each(['crash', 'clean stop'])(
  'a failing item of a pattern stays critical over a %s, until it passes',
  async (how) => {
    const host = new Host();
    const files = [define({ id: 'units', os_service: '*', interval: '10s' })];
    host.kinds.items = [{ name: 'a.service', status: 'critical', output: 'failed' }];
    await host.start(files);
    await host.clock.settleFor(3_000);
    await host.acknowledge();
    if (how === 'crash') host.disk.crash('all');
    else await Promise.all([host.runtime.stop(), host.clock.settleFor(1_000)]);

    host.kinds.items = [{ name: 'a.service', status: 'passing', output: 'running', isInconclusive: true }];
    await host.start(files);
    await host.clock.settleFor(20_000);
    expect(host.row('units:a.service')).toMatchObject({ status: 'critical', output: 'failed' });
    expect(host.runtime.journal.length).toBe(0);

    host.kinds.items = [{ name: 'a.service', status: 'passing', output: 'running' }];
    await host.clock.settleFor(10_000);
    expect(host.runtime.journal.pending(10)).toMatchObject([
      { kind: 'check.status', check: 'units:a.service', status: 'passing' },
      { kind: 'check.remove', check: 'units:a.service' },
    ]);
  },
);

test('the items of a pattern that was deleted while the agent was down are removed', async () => {
  const host = new Host();
  host.kinds.items = [{ name: 'a.service', status: 'critical', output: 'failed' }];
  await host.start([define({ id: 'units', os_service: '*', interval: '10s' })]);
  await host.clock.settleFor(3_000);
  expect(host.runtime.state.ownChecks()).toHaveLength(2);
  host.disk.crash('all');
  await host.start([]);
  expect(host.runtime.state.ownChecks()).toEqual([]);
});

test('a restart after a clean stop records nothing again', async () => {
  const host = new Host();
  await host.start();
  await host.clock.settleFor(20_000);
  const stopping = host.runtime.stop();
  await host.clock.settleFor(1_000);
  await stopping;
  const last = host.runtime.journal.lastRevision;
  await host.start();
  await host.clock.settleFor(20_000);
  expect(host.runtime.journal.lastRevision).toBe(last);
});

test('a check that was deleted from the configuration while the agent was down is removed once', async () => {
  const host = new Host();
  await host.start();
  await host.clock.settleFor(3_000);
  await host.acknowledge();
  host.disk.crash('all');
  await host.start(checks.slice(1));
  expect(host.row('door')).toBeUndefined();
  await host.clock.settleFor(100);
  expect(host.runtime.journal.pending(10)).toMatchObject([{ kind: 'check.remove', check: 'door' }]);
});

test('`dropResults` deletes the results of checks, also those in the journal, and keeps registrations', async () => {
  const host = new Host();
  await host.start();
  host.runtime.services.running.updateTtl('job', 'warning', 'late');
  host.runtime.services.setMaintenance(null, true, 'kernel');
  await host.clock.settleFor(20_000);
  host.disk.crash('all');
  await host.start();
  expect(host.row('job')).toMatchObject({ status: 'warning', output: 'late' });

  host.runtime.dropResults();
  const stopping = host.runtime.stop();
  await host.clock.settleFor(1_000);
  await stopping;
  host.kinds.tookMs = 60_000;
  await host.start();
  expect(host.row('door')).toMatchObject({ status: 'pending', output: '' });
  expect(host.row('job')).toMatchObject({ status: 'pending', output: '' });
  expect(host.row('_node_maintenance')).toMatchObject({ notes: 'kernel' });
});

test('a changed byte that leaves the registrations valid JSON causes a warning with advice', async () => {
  const host = new Host();
  await host.start();
  const path = 'local/registrations.state.json';
  const saved = JSON.stringify(
    withChecksum({ value: { services: [], checks: [define({ id: 'api', ttl: '1h' })] } }),
  );
  void writeFileAtomically(host.disk, path, Buffer.from(saved.replace('"api"', '"apx"')));
  await host.clock.settleFor(1_000);
  host.disk.crash('all');
  await host.start();
  expect(host.row('apx')).toBeUndefined();
  expect(host.row('_agent_data')).toMatchObject({
    status: 'warning',
    output: expect.stringContaining('register them again'),
  });
});

test('only the newest refused records are kept', async () => {
  const host = new Host();
  await host.start();
  for (let revision = 1; revision <= 40; revision++) {
    host.runtime.setAside([
      { record: { kind: 'check.remove', revision, observedAtWallMs: 0, check: 'a' }, reason: `${revision}` },
    ]);
  }
  await host.clock.settleFor(3_000);
  const { value } = JSON.parse(
    Buffer.from(host.disk.content('local/refused-records.state.json')!).toString(),
  );
  expect([value.length, value.at(-1).reason]).toEqual([16, '40']);
});

test('a check with `cron` that has run on time does not become stale after a crash', async () => {
  const files = [define({ id: 'report', tcp: '127.0.0.1:1', cron: '*/5 * * * *' })];
  const host = new Host();
  await host.start(files);
  await host.clock.settleFor(26 * 60_000);
  await host.acknowledge();
  host.crash();
  await host.start(files);
  await host.clock.settleFor(60_000);
  expect(host.row('report')!.status).toBe('passing');
});

test('unchanged services and checks are not written again', async () => {
  const host = new Host();
  await host.start();
  await host.clock.settleFor(40_000);
  const written = new Set<string>();
  host.disk.onOperation = ({ name, path }) => void (name === 'rename' && written.add(path));
  await host.clock.settleFor(60_000);
  expect(written).not.toContain('local/rows.state.json');
  host.runtime.services.running.updateTtl('job', 'passing', 'done');
  await host.clock.settleFor(20_000);
  expect(written).toContain('local/rows.state.json');
});

test('the deadline from a rare TTL report survives a crash just after the report', async () => {
  const host = new Host();
  const files = [define({ id: 'job', ttl: '150s' })];
  await host.start(files);
  host.runtime.services.running.updateTtl('job', 'passing', '');
  await host.clock.settleFor(121_000);
  host.runtime.services.running.updateTtl('job', 'passing', '');
  await host.clock.settleFor(5_000);
  host.disk.crash('all');
  await host.start(files);
  await host.clock.settleFor(143_000);
  expect(host.row('job')!.status).toBe('passing');
  await host.clock.settleFor(2_000);
  expect(host.row('job')!.status).toBe('critical');
});

/**
 * Plays steps such as `report, 20, crash, start`, in which a number is a time in seconds. Returns the status
 * at the end.
 */
async function ttlStatusAfter(ttl: string, steps: string): Promise<string> {
  const host = new Host();
  for (const step of `start, ${steps}`.split(', ')) {
    if (step === 'start') await host.start([define({ id: 'job', ttl })]);
    else if (step === 'report') host.runtime.services.running.updateTtl('job', 'passing', '');
    else if (step === 'crash') host.crash();
    else await host.clock.settleFor(Number(step) * 1_000);
  }
  return host.row('job')!.status;
}

test.each([
  ['30s', '11, report, 20, report, 1, crash, 2, start, 25', 'passing'],
  ['30s', '11, report, 20, report, 1, crash, 2, start, 31', 'critical'],
  ['10s', 'report, 1, crash, 12, start, 5, report, 5, report, 1, crash, start, 7', 'passing'],
  ['150s', 'report, 20, crash, start, 130', 'critical'],
])('a check with a TTL of %s, after %s, is %s', async (ttl, steps, status) => {
  expect(await ttlStatusAfter(ttl, steps)).toBe(status);
});

test.each([4, 19])(
  'a TTL check expires although the agent crashes %i s after each start',
  async (seconds) => {
    const loop = `, crash, start, ${seconds}`.repeat(80 / (seconds + 1));
    expect(await ttlStatusAfter('30s', `report, 1${loop}`)).toBe('critical');
  },
);

test('an overflow of the journal causes a warning for an hour after the servers answer again', async () => {
  const host = new Host();
  await host.start([define({ id: 'job', ttl: '24h' })]);
  for (let round = 0; round < 1_100; round++)
    host.runtime.services.running.updateTtl('job', round % 2 ? 'passing' : 'critical', '');
  await host.clock.settleFor(2 * 3_600_000);
  await host.acknowledge();
  expect(host.row('_agent_data')).toMatchObject({
    status: 'warning',
    output: expect.stringMatching(/^1\d\d changes were lost, .* overflowed/),
  });
  await host.clock.settleFor(3_600_000);
  await host.acknowledge();
  expect(host.row('_agent_data')!.status).toBe('passing');
});

test('the values before a failure survive a crash, and a healthy host does not write them', async () => {
  const host = new Host();
  const valuesAfterCrash = async (status: 'passing' | 'critical') => {
    host.kinds.tookMs = 20;
    await host.clock.settleFor(20 * 60_000);
    host.kinds.status = status;
    await host.clock.settleFor(30_000);
    host.crash();
    host.kinds.tookMs = 5_000;
    await host.start();
    return host.runtime.services.running.values.of('door')[0]?.periods[0]?.points.length ?? 0;
  };
  await host.start();
  expect(await valuesAfterCrash('passing')).toBe(0);
  expect(await valuesAfterCrash('critical')).toBeGreaterThanOrEqual(20);
});
