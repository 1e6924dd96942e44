/** `alerts()` with a real server. `test/agent/cli/events/open-problems.test.ts` has more kinds of gaps. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { type AlertOptions, connect } from '../../../../agent/api/client/node.ts';
import { rollcall } from '../../cli/harness.ts';
import { AlertingServer, polling } from './alerting-server.ts';

/** Runs a loop that keeps tickets. `told` gets lines such as `opened check-a`. */
function subscribe(
  server: AlertingServer,
  options: AlertOptions,
  tickets = new Set<string>(),
  told: string[] = [],
) {
  const abort = new AbortController();
  const client = connect(server.url, { token: server.token, onError: () => {} });
  const ended = (async () => {
    for await (const alert of client.alerts({ ...options, signal: abort.signal })) {
      if (alert.Kind === 'alert.opened') tickets.add(alert.Evidence.ID);
      else if (alert.Kind === 'alert.resolved') tickets.delete(alert.Evidence.ID);
      told.push(`${alert.Kind.slice('alert.'.length)} ${alert.Check || alert.Evidence.ID}`);
    }
  })();
  const stop = () => {
    abort.abort();
    return ended;
  };
  onTestFinished(stop);
  return { tickets, told, stop };
}

test('of two subscribers with a new cursor, one gets the open alerts, and the other continues', async () => {
  const server = await AlertingServer.start();
  await server.set({ a: 'fail', w: 'warn' });
  const [tickets, told, calls] = [new Set<string>(), [] as string[], [] as number[]];
  const subscribers = [0, 1].map((at) => {
    const open = () => {
      calls.push(at);
      return [...tickets];
    };
    return subscribe(server, { cursor: 'tickets', open }, tickets, told);
  });
  await server.untilAcknowledged('tickets');
  await server.set({ b: 'fail' });
  await server.untilAcknowledged('tickets');
  expect(told).toEqual(['opened check-a', 'opened check-b']);
  expect(calls).toHaveLength(1);

  // The takeover needs no event to compare the tickets with the servers.
  tickets.add('forgotten');
  await subscribers[calls[0]!]!.stop();
  await expect.poll(() => told.slice(2), polling).toEqual(['resolved forgotten']);
  await server.set({ a: 'pass' });
  await expect.poll(() => told.slice(3), polling).toEqual(['resolved check-a']);
});

test('a new cursor gets the open alerts again until a program has handled them', async () => {
  const server = await AlertingServer.start();
  await server.set({ a: 'fail' });
  const alerts = () => connect(server.url, { token: server.token }).alerts({ cursor: 'tickets' });
  for (const _attempt of [1, 2]) {
    for await (const alert of alerts()) {
      expect(alert).toMatchObject({ Kind: 'alert.opened', Title: expect.stringContaining('check-a') });
      break;
    }
  }
  const first = subscribe(server, { cursor: 'tickets' });
  await server.untilAcknowledged('tickets');
  await first.stop();
  const second = subscribe(server, { cursor: 'tickets' });
  await server.set({ a: 'pass' });
  await expect
    .poll(() => [first.told, second.told], polling)
    .toEqual([['opened check-a'], ['resolved check-a']]);
});

test('a new cursor continues with the open alerts that are left, also if the list has changed', async () => {
  const server = await AlertingServer.start();
  await server.set({ a: 'fail', b: 'fail', c: 'fail', w: 'fail' });
  const seen: string[] = [];
  for await (const { Check } of connect(server.url, { token: server.token }).alerts({ cursor: 'tickets' }))
    if (seen.push(Check) === 3) break;
  expect(seen).toEqual(['check-a', 'check-b', 'check-c']);
  await server.set({ a: 'pass' });
  const second = subscribe(server, { cursor: 'tickets' });
  await server.untilAcknowledged('tickets');
  expect(second.told).toEqual(['opened check-c', 'opened check-w', 'resolved check-a']);
});

test('after a restored backup, the open tickets are the open alerts, with and without a cursor or a filter', async () => {
  const server = await AlertingServer.start();
  await server.set({ a: 'fail' });
  const restore = await server.backUp();
  const all = [subscribe(server, {}), subscribe(server, { cursor: 'tickets' })];
  const onlyB = subscribe(server, { checks: ['check-b'] });
  await server.set({ b: 'fail', c: 'fail' });
  await server.untilAcknowledged('tickets');
  await restore();
  await expect.poll(() => onlyB.tickets.size, polling).toBe(0);
  await server.set({ c: 'fail' });
  const open = await server.openIds();
  await expect.poll(() => all.map(({ tickets }) => [...tickets].sort()), polling).toEqual([open, open]);
  expect(onlyB.told).toEqual(['opened check-b', 'resolved check-b']);
});

test("the README's program closes its tickets after a restore while it was stopped", async () => {
  const server = await AlertingServer.start();
  const restore = await server.backUp();
  const first = subscribe(server, { cursor: 'tickets' });
  await server.set({ a: 'fail' });
  await server.untilAcknowledged('tickets');
  await first.stop();
  await restore();
  const second = subscribe(server, { cursor: 'tickets' }, first.tickets);
  await expect.poll(() => [second.told, second.tickets.size], polling).toEqual([['resolved check-a'], 0]);
});

test('a token that is refused, or may read nothing, throws', async () => {
  const server = await AlertingServer.start();
  const { SecretID } = (await server.request('PUT', '/v1/acl/token', {})).json<{ SecretID: string }>();
  for (const token of [undefined, 'wrong', SecretID]) {
    for (const options of [{}, { cursor: 'tickets' }])
      await expect(connect(server.url, { token }).alerts(options).next()).rejects.toMatchObject({
        status: 403,
      });
  }
});

test('the refusal names the command that creates a token for the cursor', async () => {
  const server = await AlertingServer.start();
  const command = 'sudo rollcall acl token create --subscriber tickets';
  await expect(connect(server.url).handleAlerts(() => {}, { cursor: 'tickets' })).rejects.toThrow(command);
  const { code, error } = await rollcall(['events', '-f', '--cursor', 'tickets', '--http-addr', server.url]);
  expect([code, error.match(/sudo rollcall acl .*/g)]).toEqual([1, [`${command} --secret-file FILE`]]);
});

test('after SIGTERM, --exec keeps the cursor until its command has ended, and the standby continues', async () => {
  const server = await AlertingServer.start();
  const [log, go] = [join(server.harness.folder, 'runs'), join(server.harness.folder, 'go')];
  const program = fileURLToPath(new URL('../../../../dist/agent/cli/main.js', import.meta.url));
  const command = `echo begins >> ${log}; until [ -e ${go} ]; do sleep 0.05; done`;
  const options = ['--kind', 'alert.*', '--cursor', 'tickets', '--http-addr', server.url, '--exec', command];
  const env = { ROLLCALL_HTTP_TOKEN: server.token };
  const active = execa(process.execPath, [program, 'events', '--follow', ...options], {
    env,
    reject: false,
    forceKillAfterDelay: false,
  });
  onTestFinished(() => void active.kill('SIGKILL'));
  await expect
    .poll(async () => (await server.request('GET', '/v1/events/cursors')).text, polling)
    .toContain('tickets');
  const standby = subscribe(server, { cursor: 'tickets' });
  await server.set({ a: 'fail' });
  await expect.poll(() => existsSync(log), polling).toBe(true);
  active.kill('SIGTERM');
  await server.set({ b: 'fail' });
  // A free cursor would reach the standby within a second.
  await sleep(1_500);
  expect(standby.told).toEqual([]);
  writeFileSync(go, '');
  expect(await active).toMatchObject({ exitCode: 0, stderr: '' });
  await server.untilAcknowledged('tickets');
  expect([readFileSync(log, 'utf8'), standby.told]).toEqual(['begins\n', ['opened check-b']]);
});
