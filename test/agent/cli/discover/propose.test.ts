/** The proposals for programs that are no web servers. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import type { Probes } from '../../../../agent/cli/discover/probes.ts';
import { firstPassing } from '../../../../agent/cli/discover/proposals.ts';
import { critical } from '../../../../checks/types/check-type.ts';
import { healthy, serverOf, useDiscovery } from './harness.ts';

const { real, folder, discover } = useDiscovery();

const refuse = () => expect.unreachable();
const unasked = { run: refuse, certificate: refuse, get: refuse };
const commandLine = '/usr/lib/postfix/sbin/master -w';

test('a mail server has a check of its own, on which one for each certificate depends', async () => {
  const listeners = [25, 465, 587].map((port) => ({ host: '0.0.0.0', port }));
  const servers = [serverOf('master', 25, { commandLine, listeners }), serverOf('dovecot', 993)];
  const probes = healthy((port) => (port === 587 ? 'other' : 'shared'));
  const { checks } = await discover(servers, probes);
  const certificate = (check: string, port: number) => ({
    spec: { target: { port } },
    dependsOn: [{ check }],
  });
  expect(checks).toMatchObject([
    { name: 'Postfix', spec: { type: 'tcp', expect: '^220 ' }, intervalMs: 120_000 },
    certificate('postfix', 25),
    certificate('postfix', 587),
    { name: 'Dovecot', spec: { type: 'tcp', tls: {}, expect: expect.any(String) }, intervalMs: 120_000 },
    certificate('dovecot', 993),
  ]);
  expect((await discover(servers, probes)).ids).toEqual([]);
});

test.each([
  [3, 1],
  [-3, 0],
])('a critical certificate with %i days left gets %i checks', async (value, count) => {
  const run = async () => critical('soon', { metrics: [{ name: 'days', value } as never] });
  const { checks } = await discover([serverOf('dovecot', 993)], { ...healthy(() => 'one'), run });
  expect(checks).toHaveLength(count);
});

test('an unknown program of an enabled unit gets a check of its port, and others a reason', async () => {
  const enabled = (unit: string) => ({ unit: `${unit}.service`, isEnabled: true });
  const servers = [
    serverOf('mosquitto', 1883, enabled('mosquitto')),
    serverOf('gunicorn', 8000, enabled('shop')),
    serverOf('rpc.statd', 40_000, enabled('rpc-statd')),
    serverOf('docker-proxy', 5432, enabled('docker')),
    serverOf('docker-proxy', 5432, { ...enabled('docker'), listeners: [{ host: '::', port: 5432 }] }),
    serverOf('sshd', 6010, { commandLine: 'sshd: admin@pts/0' }),
    serverOf('mariadbd', 3306, enabled('mariadb')),
  ];
  const { text, checks, summary } = await discover(servers, unasked);
  const ports = { mosquitto: 1883, 'shop (gunicorn)': 8000, MariaDB: 3306 };
  expect(checks).toMatchObject(
    Object.entries(ports).map(([name, port]) => ({ name, spec: { type: 'listening', port, uid: 0 } })),
  );
  expect(text).toMatch(/40000.*random.*5432.*HEALTHCHECK.*`http`.*6010.*no enabled unit.*3306.*no socket/s);
  expect(summary[1]).toMatch(/statd. at port 40000, docker-proxy at port 5432, sshd at port 6010$/);
  expect((await discover(servers, unasked)).ids).toEqual([]);
});

test('a check of a port that another program has too is not proposed', async () => {
  const at = (...ports: number[]) => ({
    isEnabled: true,
    listeners: ports.map((port) => ({ host: '::', port })),
  });
  const servers = [serverOf('resolved', 53, at(53)), serverOf('named', 53, at(53, 953))];
  const { text, checks } = await discover(servers, unasked);
  expect(checks).toMatchObject([{ spec: { port: 953 } }]);
  expect(text).toContain('another program listens at port 53 too');
});

test('a program of a user gets only a comment with that user, and changes no other check', async () => {
  const ofGuest = serverOf('memcached', 11_210, { uid: 1_001, user: 'guest', isPersonal: true });
  const { text, ids } = await discover([ofGuest, serverOf('memcached', 11_211)], healthy());
  expect(ids).toEqual(['memcached']);
  expect(text).toMatch(/memcached \(user guest\) at port 11210 ---\n.*Not tried/);
  expect((await discover([ofGuest], unasked)).text).not.toContain('enable_local_script_checks');
});

test('a check has the name of its program, and the port if there are several', async () => {
  const servers = [
    serverOf('redis-server', 6379),
    ...[6380, 6381].map((port) => serverOf('valkey-server', port)),
  ];
  const { checks } = await discover(servers, healthy());
  expect(checks.map(({ name }) => name)).toEqual(['Redis', 'Valkey at port 6380', 'Valkey at port 6381']);
});

// The answers are the first bytes of those of the real programs.
test.each([
  ['mariadbd', 'MariaDB', 'a.sock', 'c\0\0\0\n5.5.5-10', '\x17\0\0\0\xff\x10\x04Too many connections', ''],
  ['mysqld', 'MySQL', 'mysqlx.sock', '\x05\0\0\0\x0b\x08\x05\x1a\0', '', ''],
  ['postgres', 'PostgreSQL', '.s.PGSQL.5432', 'N', '', '\0\0\0\x08\x04\xd2\x16\x2f'],
])(
  'the script for %s logs in nowhere, and says that %s answers or why not',
  async (process, name, file, good, bad, sent) => {
    let [answer, received] = [good, ''];
    const reply = (socket: Socket) => socket.end(answer, 'latin1');
    const listener = createServer((socket) => {
      socket.on('error', () => {}).on('data', (data) => (received = data.toString('latin1')));
      if (sent === '') reply(socket);
      else socket.once('data', () => reply(socket));
    }).listen(`${folder}/${file}`);
    onTestFinished(() => void listener.close());
    await once(listener, 'listening');
    const server = serverOf(process, 0, { listeners: [], unixSockets: [`${folder}/${file}`] });
    const { runAgain } = await discover([server], { ...real, certificate: async () => undefined });
    const run = () => runAgain(name.toLowerCase());
    expect(await run()).toMatchObject({ status: 'passing', output: `${name} answers\n` });
    expect(received).toBe(sent);
    answer = bad;
    const cause = /[A-Z][a-z].*/.exec(bad)?.[0] ?? 'without an answer';
    expect(await run()).toMatchObject({ status: 'critical', output: expect.stringContaining(cause) });
    listener.close();
    expect(await run()).toMatchObject({ status: 'critical', output: expect.stringContaining('connect') });
  },
);

test.each([
  ['exim4', 'exim', '220 mail ESMTP Exim\r\n', '421 Too many concurrent SMTP connections\r\n', 'QUIT\r\n'],
  ['dovecot', 'dovecot', '* OK Dovecot ready.\r\n', '* BYE Disconnected\r\n', ''],
  ['sshd', 'sshd', 'SSH-2.0-OpenSSH_9.2p1\r\n', 'Exceeded MaxStartups\r\n', 'SSH-2.0-rollcall\r\n'],
  [
    'redis-server',
    'redis',
    '-NOAUTH Authentication required.\r\n',
    '-LOADING Redis is loading\r\n',
    'PING\r\n',
  ],
  ['memcached', 'memcached', 'VERSION 1.6.18\r\n', 'ERROR Too many open connections\r\n', 'version\r\n'],
])('%s gets a tcp check with expect, which needs no script', async (process, id, good, bad, sent) => {
  writeFileSync(`${folder}/agent.yaml`, 'enable_local_script_checks: false');
  let [answer, received] = [good, ''];
  const listener = createServer((socket) => {
    socket.on('error', () => {}).on('data', (data) => (received = String(data)));
    if (/redis|memcached/.test(id)) socket.once('data', () => socket.end(answer));
    else socket.write(answer, () => answer === bad && socket.end());
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void listener.close());
  await once(listener, 'listening');
  const server = serverOf(process, (listener.address() as AddressInfo).port);
  const { runAgain } = await discover([server], { ...real, certificate: async () => undefined });
  expect(await runAgain(id)).toMatchObject({ status: 'passing' });
  expect(received).toBe(sent);
  expect((await discover([server], healthy())).ids).toEqual([]);
  answer = bad;
  expect(await runAgain(id)).toMatchObject({
    status: 'critical',
    output: expect.stringContaining(bad.trim()),
  });
});

test('a probe that would count as a failed login is not proposed', async () => {
  const base = healthy();
  const run: Probes['run'] = async (keys) =>
    String(keys.args).includes('psql') ? critical('') : base.run(keys);
  const servers = [
    serverOf('mysqld', 3306, { unixSockets: ['/run/mysqld.sock'], delaysLogins: true, isEnabled: true }),
    serverOf('postgres', 5432, { unixSockets: ['/run/.s.PGSQL.5432'] }),
  ];
  const { checks, text } = await discover(servers, { ...base, run });
  expect(checks[0]).toMatchObject({ name: 'MySQL', spec: { type: 'listening' } });
  expect(text).toMatch(/connection_control.*--socket, .run..s.PGSQL.5432/s);
  expect(text).not.toContain('pg_isready');
});

test('the reason is the failure of the client that is installed', async () => {
  const scripts = ['no-such-client', 'echo refused; exit 2'].map((code) => ({ args: ['sh', '-c', code] }));
  expect(await firstPassing(real, scripts)).toEqual({ firstFailure: 'refused' });
});

test('a script counts as a check of the server that it asks, and of no other', async () => {
  const scripts = ['psql, "postgresql://u@localhost:5433/db"', 'redis-cli, -h, cache-2, ping'];
  const own = scripts.map((args, at) => `{id: own-${at}, args: [${args}], interval: 1m}`);
  writeFileSync(`${folder}/own.yaml`, `enable_local_script_checks: true\nchecks: [${own}]`);
  const servers = [
    ...[5432, 5433].map((port) => serverOf('postgres', port)),
    serverOf('redis-server', 6379),
    serverOf('memcached', 11_212),
    serverOf('ssh.socket', 2222),
    serverOf('mariadbd', 3306, { unixSockets: ['/run/mysqld/mysqld.sock'] }),
  ];
  const { text, ids } = await discover(servers, healthy());
  expect(ids).toEqual(['postgresql-at-port-5432', 'redis', 'memcached', 'sshd', 'mariadb']);
  expect(text).toMatch(/^enable_local_script_checks: true$.*already checked by own-0/ms);
  expect((await discover(servers, healthy())).ids).toEqual([]);
});

test('scripts stay off if the configuration forbids them', async () => {
  writeFileSync(`${folder}/agent.yaml`, 'enable_local_script_checks: false');
  expect((await discover([serverOf('postgres', 5432)], healthy())).ids).toEqual([]);
});
