import { expect, test } from 'vitest';
import { parseServiceDefinition } from '../../../proto/schema/definitions/service.ts';
import { callLeader } from './applying.ts';
import { webHosts } from './maint-command.ts';

test('the maintenance ends when a check with a long interval has passed for a minute', async () => {
  const { host, devices, caller, seconds, maintenanceOf, messages } = await webHosts(1, 1, {
    interval: '1h',
    failures_before_critical: 20,
  });
  const work = caller(host);
  work.start();
  devices.set('web-a1', false);
  work.report('finished');
  await seconds(70);
  // The status is still passing.
  expect(work.report('finished').detail).toBe('port is failing');
  devices.set('web-a1', true);
  await seconds(40);
  // Only the last run of the minute finds this crash.
  devices.set('web-a1', false);
  await seconds(40);
  devices.set('web-a1', true);
  await seconds(55);
  expect(await maintenanceOf(host)).toEqual(['apt upgrade']);
  await seconds(20);
  expect(work.report('finished')).toMatchObject({ phase: 'ended', detail: '', isStored: true });
  expect([await maintenanceOf(host), messages]).toEqual([[], []]);
});

test('a restart of the agent does not end a running command, but a reboot does', async () => {
  const { host, caller, seconds, maintenanceOf, messages } = await webHosts(1, 1);
  caller(host).start();
  host.stop();
  await seconds(5);
  host.start();
  await seconds(90);
  expect(await maintenanceOf(host)).toEqual(['apt upgrade']);
  host.shutDown();
  await seconds(20);
  host.start();
  await seconds(55);
  expect(await maintenanceOf(host)).toEqual(['apt upgrade']);
  await seconds(20);
  expect([await maintenanceOf(host), messages]).toEqual([[], []]);
});

test('a host that stays broken is told after the time limit, and blocks the next host until its repair', async () => {
  const { system, devices, caller, seconds, messages } = await webHosts(1, 2);
  const [first, second] = system.clients.map((each) =>
    caller(each, { durationMs: 30_000, turn: { onePer: '' } }),
  );
  const ask = async (count: number) => {
    for (let asked = 0; asked < count; asked += 5) {
      second!.report('waiting');
      await seconds(5);
    }
    return second!.report('waiting');
  };
  first!.report('waiting');
  await seconds(1);
  expect(first!.report('running').phase).toBe('running');
  devices.set('web-a1', false);
  first!.report('finished');
  expect((await ask(20)).detail).toBe('a1 has its turn (service shop)');
  expect((await callLeader(system, 'maintenance.turns', {})).rows).toMatchObject([
    { node: 'a1', waitsFor: '' },
    { node: 'a2', waitsFor: 'a1 has its turn' },
  ]);
  expect(messages).toEqual([]);
  expect((await ask(25)).detail).toBe('a1 has a critical check (service shop)');
  expect(first!.report('finished')).toMatchObject({ phase: 'ended', detail: 'port is failing' });
  expect(messages).toEqual([expect.stringContaining('Still failing after maintenance: apt upgrade')]);
  devices.set('web-a1', true);
  expect((await ask(10)).phase).toBe('ready');
});

test('earlier maintenance stays, and an earlier failure prolongs nothing but is no success', async () => {
  const { host, devices, caller, seconds, maintenanceOf } = await webHosts(1, 1);
  devices.set('web-a1', false);
  host.api!.local.setMaintenance(null, true, 'new disk');
  await seconds(10);
  const [ofHost, ofService] = [caller(host), caller(host, { id: 2, services: ['shop'], reason: 'deploy' })];
  ofHost.start();
  ofService.start();
  ofService.report('finished');
  await seconds(70);
  expect(ofService.report('finished').detail).toBe('other work is in progress: apt upgrade');
  expect(await maintenanceOf(host)).toEqual(['new disk', 'deploy']);
  ofHost.report('finished');
  await seconds(65);
  expect(ofHost.report('finished')).toMatchObject({ phase: 'ended', detail: 'port is still not passing' });
  expect(await maintenanceOf(host)).toEqual(['new disk']);
});

test('a caller that is killed before its command starts leaves no maintenance and no turn', async () => {
  const { system, host, caller, seconds, maintenanceOf } = await webHosts(1, 2);
  const [first, second] = system.clients.map((each) => caller(each, { turn: { onePer: '' } }));
  first!.report('waiting');
  await seconds(5);
  expect(await maintenanceOf(host)).toEqual(['apt upgrade']);
  await seconds(20);
  second!.report('waiting');
  await seconds(2);
  expect([await maintenanceOf(host), second!.report('waiting').phase]).toEqual([[], 'ready']);
});

test('a check that fails now and then, but never becomes critical, is not healthy at the time limit', async () => {
  const { host, devices, caller, seconds } = await webHosts(1, 1, { failures_before_critical: 3 });
  const work = caller(host, { durationMs: 30_000 });
  work.start();
  work.report('finished');
  devices.set('web-a1', false);
  await seconds(4);
  devices.set('web-a1', true);
  await seconds(30);
  expect(work.report('finished')).toMatchObject({
    phase: 'ended',
    detail: 'port has failed within the last minute',
  });
});

test('a check that does not affect discovery makes the command fail, but keeps no host out of DNS', async () => {
  const { host, devices, caller, seconds, maintenanceOf, messages } = await webHosts(1, 1, {
    affects_discovery: false,
  });
  const work = caller(host);
  work.start();
  devices.set('web-a1', false);
  work.report('finished');
  await seconds(65);
  expect(work.report('finished')).toMatchObject({ phase: 'ended', detail: 'port is failing' });
  await seconds(10);
  expect([await maintenanceOf(host), messages.length]).toEqual([[], 1]);
});

test('a ttl check must report after the command, unless no report is due within the time limit', async () => {
  const ttlChecks = [
    { id: 'app', ttl: '4m', status: 'passing' },
    { id: 'nightly', ttl: '26h', status: 'passing' },
  ];
  const { host, caller, seconds } = await webHosts(1, 1, {}, ttlChecks);
  const work = caller(host);
  work.start();
  work.report('finished');
  await seconds(100);
  expect(work.report('finished')).toMatchObject({
    phase: 'checking',
    detail: 'app has not passed since the command',
  });
  host.api!.local.running.updateTtl('app', 'passing', '');
  await seconds(2);
  expect(work.report('finished')).toMatchObject({
    phase: 'ended',
    detail: '',
    remarks: [expect.stringContaining('no result of nightly is due')],
  });
});

test('a cron check must pass after the command', async () => {
  const check = { id: 'report', tcp: 'web-a1:80', cron: '*/3 * * * *' };
  const { system, host, caller, seconds } = await webHosts(1, 1, {}, [check]);
  await seconds(185 - ((system.clock.wallMs() / 1_000) % 180));
  const work = caller(host);
  work.start();
  work.report('finished');
  await seconds(100);
  expect(work.report('finished').detail).toBe('report has not passed since the command');
  await seconds(90);
  expect(work.report('finished')).toMatchObject({ phase: 'ended', detail: '' });
});

test('a turn lasts at most a day, and ends when the maintenance of its service is turned off', async () => {
  const { system, host, caller, seconds } = await webHosts(1, 1);
  const turns = async () => (await callLeader(system, 'maintenance.turns', {})).rows;
  const work = caller(host, { services: ['shop'], durationMs: 300 * 86_400_000, turn: { onePer: '' } });
  work.report('waiting');
  await seconds(2);
  work.report('running');
  expect((await turns())[0]!.untilWallMs! - system.clock.wallMs()).toBeLessThan(86_500_000);
  host.api!.local.setMaintenance('shop', false, '');
  await seconds(3);
  expect(await turns()).toEqual([]);
});

test.each([
  ['api', { phase: 'checking', detail: 'the service api is not registered' }],
  ['_nomad-task-api', { phase: 'ended', detail: '' }],
])('a command for the whole host, after which %s has not registered again', async (id, expected) => {
  const { host, caller, seconds } = await webHosts(1, 1);
  const { local } = host.api!;
  const parsed = parseServiceDefinition({ id, name: 'api' });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  local.registerService(parsed.definition, { replaceChecks: false });
  const work = caller(host);
  work.start();
  local.deregisterService(id);
  work.report('finished');
  await seconds(100);
  expect(work.report('finished')).toMatchObject(expected);
});
