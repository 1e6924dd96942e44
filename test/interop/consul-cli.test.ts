/** The real command line of Consul as a client of an agent. `.ci/install-consul` gets the program. */
import { execa } from 'execa';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { run, type TestAgent, TestFleet } from '../e2e/agents.ts';
import { program as rollcallProgram } from '../launcher/command.ts';
import { describeWithPeers, findProgram } from '../peers.ts';

const program = findProgram('consul');

describeWithPeers('the command line of Consul', ['consul'], () => {
  let fleet: TestFleet;
  let server: TestAgent;

  beforeAll(async () => {
    fleet = await TestFleet.create();
    [server] = (await fleet.startServers(1)) as [TestAgent];
  });
  afterAll(() => fleet.stop());

  const start = (...args: string[]) =>
    execa(program!, args, { env: { CONSUL_HTTP_ADDR: server.url }, all: true, reject: false });
  const output = async (...args: string[]) => (await start(...args)).all;

  test.each([
    ['members', /^server-1 .* alive +server +1\.8\.7/m],
    ['members -wan', /^server-1\.dc1 .* alive +server/m],
    ['info', /bootstrap = true.*last_contact = 0.*event_queue = \d/s],
    ['rtt server-1', /^Estimated server-1 <-> server-1 rtt: [\d.]+ ms \(using LAN coordinates\)$/],
    ['catalog nodes -near=_agent', /^server-1 /m],
    ['kv get nope', /^Error! No key exists at: nope$/],
    ['operator autopilot set-config -max-trailing-logs=500', /^Configuration updated!$/],
    ['operator autopilot get-config', /^MaxTrailingLogs = 500$/m],
  ])('consul %s', async (command, expected) => {
    expect(await output(...command.split(' '))).toMatch(expected);
  });

  const rollcall = (...args: string[]) =>
    run(args[0]!, ...args.slice(1, 2), '--http-addr', server.url, ...args.slice(2));

  test('consul kv and rollcall kv read the exports of each other', async () => {
    await start('kv', 'put', '-base64', '-flags=18446744073709551615', 'app/a', '/wAK');
    const exported = (await output('kv', 'export', 'app'))!;
    await start('kv', 'delete', 'app/a');
    await rollcall('kv', 'import', exported);
    expect(exported).toContain('"flags": 18446744073709551615');
    expect((await rollcall('kv', 'export', 'app')).lines.join('\n')).toBe(exported);
    expect(await output('watch', '-type=key', '-key=app/a')).toContain('"Value": "/wAK"');
  });

  test('consul lock and rollcall lock exclude each other', async () => {
    const consul = [program!, 'lock', `-http-addr=${server.url}`, '-timeout=10ms', 'job', 'true'];
    expect((await rollcall('lock', 'job', '--', ...consul)).lines).toContain(
      'Shutdown triggered or timeout during lock acquisition',
    );
    const own = [process.execPath, rollcallProgram, 'lock', '--timeout', '0', 'job', 'true'];
    expect(await output('lock', '-shell=false', 'job', ...own)).toContain('job/.lock was not acquired');
  });

  test('consul monitor shows new messages of the log', async () => {
    const monitor = start('monitor');
    let text = '';
    monitor.all!.on('data', (chunk) => {
      text += chunk;
    });
    try {
      // The command does not say when it is connected, so there are several messages.
      await fleet.until('the log arrives', async () => {
        await server.fetch('PUT', '/v1/agent/reload');
        return text !== '';
      });
    } finally {
      monitor.kill();
      await monitor;
    }
    expect(text).toContain('[INFO]  agent: configuration reloaded');
  });
});
