/**
 * Commands with the tokens of an enrolled host, against the real HTTP API and against other programs at its
 * address.
 */
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { answerChallenge } from '../../../../agent/api/http/access/agent-proof.ts';
import { apiOf } from '../../../../agent/cli/common-options.ts';
import { linkLocalTokens } from '../../../../agent/cli/enrollment/local-tokens.ts';
import { findOwnAddress } from '../../../../agent/cli/enrollment/own-address.ts';
import { run } from '../../../../agent/cli/program.ts';
import type { AgentConfig } from '../../../../agent/config/agent-config.ts';
import { serve } from '../../../http/serve.ts';
import { startApi } from '../../api/http/harness.ts';
import { fakeAgent, rollcall, Terminal } from '../harness.ts';

const tokens = { 'operator.token': 'secret-of-the-operator', 'recovery.token': 'secret-for-recovery' };
const refusal = 'did not prove that it is the agent of this host';

function enrolled(agentRecovery = tokens['recovery.token']) {
  return {
    enrollment: { directory: '/enrollment', certificateTtlMs: 1 },
    aclTokens: { agentRecovery } as AgentConfig['aclTokens'],
  };
}

/** The environment of a user who has enrolled a host with this HTTP port. */
async function userOf(port: number) {
  const home = mkdtempSync(join(tmpdir(), 'rollcall-own-agent-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  mkdirSync(join(home, 'etc'));
  for (const [name, secret] of Object.entries(tokens)) writeFileSync(join(home, 'etc', name), secret);
  const env = { HOME: home, ROLLCALL_HTTP_ADDR: `127.0.0.1:${port}` };
  await linkLocalTokens(join(home, 'etc'), `http://127.0.0.1:${port}`, { env });
  return env;
}

/** Another program, which records all that it receives. */
async function listen(onConnection: (socket: Socket) => void, port = 0, host = '127.0.0.1') {
  const listener = { port, received: '' };
  const server = createServer((socket) => {
    onTestFinished(() => void socket.destroy());
    socket.on('error', () => {}).on('data', (bytes) => (listener.received += bytes));
    onConnection(socket);
  });
  await once(server.listen(port, host), 'listening');
  onTestFinished(() => void server.close());
  listener.port = (server.address() as AddressInfo).port;
  return listener;
}

const answerWith = (head: string) => (socket: Socket) =>
  socket.on('data', () => socket.write(`HTTP/1.1 ${head}\r\nContent-Length: 0\r\n\r\n`));

const relayTo = (port: number) => (socket: Socket) =>
  socket.pipe(connect(port, '127.0.0.1').on('error', () => {})).pipe(socket);

test('the agent of this host is accepted, also if its configuration blocks most paths', async () => {
  const { http } = await startApi({ config: { ...enrolled(), blockedEndpoints: ['/v1/kv', '/v1/status'] } });
  const { code, out } = await rollcall(['members'], await userOf(http.address.port));
  expect([code, out]).toEqual([0, expect.stringContaining('client1')]);
});

test.each([['members'], ['join-token list'], ['events'], ['lock job true'], ['snapshot save /dev/null/x']])(
  '`%s` sends no token to another program at the address of the agent',
  async (words) => {
    const other = await listen(answerWith('200 OK'));
    const { code, error } = await rollcall(words.split(' '), await userOf(other.port));
    expect([code, error]).toEqual([1, expect.stringContaining(refusal)]);
    expect(other.received).not.toContain('secret');
  },
);

test.each([
  ['passes the challenge on to the agent', relayTo],
  [
    'redirects to the agent',
    (port: number) => answerWith(`307 Moved\r\nLocation: http://127.0.0.1:${port}/`),
  ],
])('a program that %s gets no token', async (_, behavior) => {
  const { http } = await startApi({ config: enrolled() });
  const other = await listen(behavior(http.address.port));
  expect((await rollcall(['members'], await userOf(other.port))).error).toContain(refusal);
  expect(other.received).not.toContain('secret');
});

test.each([
  ['the agent of another host', enrolled('another-recovery-token'), {}],
  ['the read-only port', enrolled(), { readOnly: true }],
])('%s is refused, unless the user chooses the token', async (_, config, listener) => {
  const { http } = await startApi({ config }, undefined, listener);
  const env = await userOf(http.address.port);
  expect((await rollcall(['members'], env)).error).toContain(refusal);
  expect((await rollcall(['members', '--token', 'anonymous'], env)).code).toBe(0);
});

test('localhost means 127.0.0.1, although another program listens on ::1', async ({ skip }) => {
  const { port } = (await startApi({ config: enrolled() })).http.address;
  const other = await listen(relayTo(port), port, '::1').catch(() => skip('this host has no ::1'));
  const { code } = await rollcall(['members', '--http-addr', `localhost:${port}`], await userOf(port));
  expect([code, other.received]).toEqual([0, '']);
});

test('a program that takes the port during `events --follow` gets no token', async () => {
  const agent = await serve(({ method }, response) => {
    answerChallenge(response.req, response, enrolled);
    return method === 'OPTIONS' ? {} : { headers: { 'X-Rollcall-Offset': '0', 'X-Rollcall-Log': 'log-1' } };
  });
  const { port } = agent;
  const terminal = new Terminal();
  Object.assign(terminal.env, await userOf(port));
  const following = run(['events', '--follow', '--after', '0'], terminal);
  await expect.poll(() => terminal.error, { timeout: 20_000 }).toContain('retrying');
  expect(agent.requests.map(({ headers }) => headers['x-consul-token'])).toContain(tokens['operator.token']);
  agent.close();
  const other = await listen(answerWith('200 OK'), port);
  await expect.poll(() => terminal.error, { timeout: 20_000 }).toContain(refusal);
  terminal.stop.abort();
  await following;
  expect(other.received).not.toContain('secret');
});

test('a program that closes every connection is asked only once', async () => {
  const other = await listen((socket) => socket.on('data', () => socket.end()));
  expect((await rollcall(['members'], await userOf(other.port))).error).toContain('connection reset');
  expect(other.received.match(/OPTIONS/g)).toHaveLength(1);
});

test('a request can be cancelled while it waits for the proof', async () => {
  const cancel = new AbortController();
  const frozen = await listen((socket) => socket.on('data', () => cancel.abort(new Error('cancelled'))));
  const terminal = new Terminal();
  Object.assign(terminal.env, await userOf(frozen.port));
  await expect(apiOf({}, terminal).inBackground(cancel.signal).get('/v1/x')).rejects.toThrow('cancelled');
});

test('the errors name an agent that is not running, and a recovery token that cannot be read', async () => {
  const { http } = await startApi({ config: enrolled() });
  const env = await userOf(http.address.port);
  await http.stop();
  expect((await rollcall(['members'], env)).error).toContain('(connection refused): start it');
  rmSync(join(env.HOME, 'etc/recovery.token'));
  expect((await rollcall(['checks'], env)).error).toMatch(/cannot read .*recovery.token.*--token-file/);
});

test('commands ask for a restart of an agent that was started before its host was enrolled', async () => {
  const { http } = await startApi({ config: { ...enrolled(), enrollment: null } });
  const env = await userOf(http.address.port);
  for (const line of ['members', 'status', 'events', 'events --format json'])
    expect((await rollcall(line.split(' '), env)).error).toMatch(
      /^rollcall: The agent still runs without its enrollment: restart/,
    );
  expect((await rollcall(['members', '--token', 'anonymous'], env)).code).toBe(0);
  rmSync(/`rm (\S+)`/.exec((await rollcall(['members'], env)).error)![1]!);
  expect((await rollcall(['members'], env)).code).toBe(0);
});

test('`checks --local` uses the recovery token if no server can verify the other token, and says what is missing', async () => {
  const disk = {
    Node: 'web',
    CheckID: 'disk',
    ServiceID: '',
    Status: 'critical',
    Output: 'is full',
    Notes: '',
  };
  const agent = await fakeAgent(
    ({ headers }) =>
      JSON.stringify(headers).includes(tokens['recovery.token'])
        ? { body: { disk } }
        : { status: 500, body: 'No known Consul servers' },
    () => tokens['recovery.token'],
  );
  const env = await userOf(Number(agent.address.split(':').at(-1)));
  expect(await rollcall(['checks', '--local'], env)).toMatchObject({
    code: 0,
    out: expect.stringContaining('is full'),
    error: expect.stringContaining('the checks of services are left out'),
  });
});

test.each([
  [{}, 'http://127.0.0.1:8500'],
  [{ 'ports.yaml': 'ports: {http: 18500}', 'ports.yaml~': 'ports: {http: 1}' }, 'http://127.0.0.1:18500'],
  [{ 'a.hcl': 'ports { http = 1 }', 'b.json': '{"ports": {"http": 2}}' }, 'http://127.0.0.1:2'],
  [{ 'a.yaml': 'client_addr: 10.0.0.1\naddresses: {dns: 10.0.0.2}' }, 'http://10.0.0.1:8500'],
  [{ 'a.yaml': 'client_addr: 10.0.0.1 127.0.0.1' }, 'http://127.0.0.1:8500'],
])('with the files %j, the agent of an enrolled host is at %s', async (files, address) => {
  const folder = join((await userOf(1)).HOME, 'etc');
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  expect(await findOwnAddress(folder)).toBeUndefined();
  writeFileSync(join(folder, 'enrollment.yaml'), 'node_name: web-1');
  expect(await findOwnAddress(folder)).toBe(address);
});

test("on an enrolled host, commands ignore Consul's address, and send nothing to a Consul at their own", async () => {
  const consul = await listen(answerWith('200 OK'));
  const { http } = await startApi({ config: enrolled() });
  const membersAt = (port: number) => {
    const io = Object.assign(new Terminal(), { ownAddress: `http://127.0.0.1:${port}` });
    const address = `127.0.0.1:${consul.port}`;
    Object.assign(io.env, {
      CONSUL_HTTP_ADDR: address,
      CONSUL_HTTP_SSL: 'true',
      CONSUL_HTTP_TOKEN: 'secret',
    });
    return run(['members'], io);
  };
  expect(await membersAt(http.address.port)).toBe(0);
  expect(consul.received).toBe('');
  expect(await membersAt(consul.port)).toBe(1);
  expect(consul.received).toMatch(/^OPTIONS /);
  expect(consul.received).not.toMatch(/secret|\/v1\//);
});
