/**
 * `rollcall init` and `rollcall enroll` against the real port of a server, whose leader is replaced by a
 * function.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import tls from 'node:tls';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { loadConfig } from '../../../../agent/config/load.ts';
import { createCa, issueNodeCertificate } from '../../../../agent/link/enrollment/x509.ts';
import { publicKeyOf } from '../../../../agent/run/daemon/own-certificate.ts';
import { enrollmentByte, type Refusal } from '../../../../proto/enrollment/exchange.ts';
import {
  fingerprintOf,
  formatJoinToken,
  parseJoinToken,
  type Role,
} from '../../../../proto/enrollment/join-token.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import { dialTcp } from '../../../../proto/rpc/tcp.ts';
import { type TlsMaterial, tlsNetwork } from '../../../../proto/rpc/tls.ts';
import { EnrollmentExchanges } from '../../../../server/api/enrollment/exchanges.ts';
import { silent } from '../../../server/fakes.ts';
import { fakeAgent, rollcall } from '../harness.ts';
import { replaceFlags } from '../replace-flags.ts';

const root = mkdtempSync(join(tmpdir(), 'rollcall-enroll-'));
afterAll(() => rmSync(root, { recursive: true }));

/** Uses the key of the CA for the server too. */
async function makeCa() {
  const { cert: ca, key } = await createCa('CA', 10);
  const authority = { cert: new X509Certificate(ca), key: createPrivateKey(key) };
  const issue = (subject: { node: string; role: Role; publicKey: string }) =>
    issueNodeCertificate(authority, { ...subject, datacenter: 'dc1', ttlMs: 86_400_000 });
  const pairOf = async (node: string, role: Role) => ({
    ca,
    key,
    cert: await issue({ node, role, publicKey: publicKeyOf(key) }),
  });
  return { ca, key, issue, pairOf };
}
const [own, foreign] = [await makeCa(), await makeCa()];

async function startServer({ pair = own.pairOf('s1', 'server'), ca = own.ca, aheadMs = 0 } = {}) {
  const leader = {
    requests: [] as Array<ParamsOf<'enrollment.enroll'>>,
    answer: (): Refusal | null => null,
  };
  const exchanges = new EnrollmentExchanges({
    authority: {
      ca,
      caKey: own.key,
      datacenter: 'dc1',
      certificateTtlMs: 86_400_000,
      initial: null,
      issue: own.issue,
    },
    // No session ends by a timeout.
    clock: { nowMs: () => 0, after: () => ({ cancel() {} }), wallMs: () => Date.now() + aheadMs },
    logger: silent,
    gossip: { members: () => [] },
    state: () => null,
    rpc: () => ({
      call: async (method, params) => {
        if (method === 'enrollment.confirm') return { refusal: null } as never;
        leader.requests.push(params as never);
        return { refusal: leader.answer() } as never;
      },
    }),
    name: 's1',
    cluster: () => ({ clusterId: 'cluster' }),
    hasLeader: () => true,
    hadLeaderWithKeys: () => true,
    onServerAsked() {},
    keyring: () => ({ keys: [Buffer.alloc(32, 1)], version: 0 }),
    onBug: (error) => expect.unreachable(String(error)),
  });
  const rules = { verifyIncoming: true, verifyOutgoing: true, verifyServerHostname: true, ciphers: '' };
  const material: TlsMaterial = { ...(await pair), ...rules, serverNames: ['x'], minVersion: 'TLSv1.2' };
  const listener = await tlsNetwork(() => material).listen(
    { host: '127.0.0.1', port: 0 },
    (stream) => stream.destroy(),
    () => {},
    (stream) => void exchanges.accept(stream),
  );
  onTestFinished(() => {
    exchanges.stop();
    void listener.close();
  });
  const servers = [`127.0.0.1:${listener.address.port}`];
  const tokenFor = (role: Role) =>
    formatJoinToken({ role, caFingerprint: fingerprintOf(own.ca), secret: 'ab'.repeat(16), servers });
  return { leader, address: listener.address, token: tokenFor('client'), serverToken: tokenFor('server') };
}

function newHost() {
  const folder = mkdtempSync(join(root, 'host-'));
  const [etc, data] = [join(folder, 'etc'), join(folder, 'data')];
  const command = async (argv: string[], env = {}) => {
    const { code, out, error } = await rollcall(argv, { HOME: folder, ...env });
    return { code, text: out + error };
  };
  const flags = ['--config', etc, '--data-dir', data, '--node', 'web-1', '--bind', '127.0.0.1'];
  return {
    folder,
    etc,
    data,
    command,
    init: (...more: string[]) => command(['init', ...replaceFlags(flags, more)]),
    enroll: (token: string, ...more: string[]) =>
      command(['enroll', token, ...replaceFlags([...flags, '--wait', '1ms'], more)]),
    files: () =>
      Object.fromEntries(
        [etc, join(data, 'enrollment')].flatMap((at) =>
          readdirSync(at).map((name) => [name, readFileSync(join(at, name), 'utf8')]),
        ),
      ),
  };
}

test('init writes a secure configuration and private files, and a repetition changes nothing', async () => {
  const host = newHost();
  const first = await host.init('--serf-port', '9301');
  const { config, problems } = await loadConfig({ paths: [host.etc], flags: {} });
  expect(problems).toEqual([]);
  expect(config).toMatchObject({
    bootstrapExpect: 1,
    ports: { serf: 9301 },
    acl: { defaultPolicy: 'deny' },
    tls: { verifyIncoming: true, verifyServerHostname: true },
  });
  for (const path of ['etc/operator.token', 'data/enrollment/ca-key.pem'])
    expect(statSync(join(host.folder, path)).mode & 0o777).toBe(0o600);
  const files = host.files();
  const second = await host.command(['init', '--config', host.etc]);
  expect(second.text).toContain('Nothing was changed');
  expect(second.text.match(/rollcall enroll \S+/g)).toEqual(first.text.match(/rollcall enroll \S+/g));
  expect(host.files()).toEqual(files);
});

test.each(['init', 'enroll'])(
  '%s takes --meta and --allow, which can be changed later without a token',
  async (name) => {
    const [{ token }, host] = [await startServer(), newHost()];
    const setUp = (...options: string[]) =>
      name === 'init' ? host.init(...options) : host.enroll(token, ...options);
    const change = (...options: string[]) => host.command(['enroll', '--config', host.etc, ...options]);
    const profile = async () => {
      const { config } = await loadConfig({ paths: [host.etc], flags: {} });
      return [config!.nodeMeta, config!.appliedChecks.allow];
    };
    expect((await change('--meta=role=web')).text).toContain('a join token is missing');
    const { text } = await setUp(
      '--meta=role=web',
      '--meta=Rack=007',
      '--allow=programs',
      '--allow=containers',
    );
    expect(text).toMatch(/become root.*No access to a socket was granted/s);
    expect(text.includes('take over the whole cluster')).toBe(name === 'init');
    expect((await setUp()).text).toContain('Nothing was changed');
    await setUp('--meta=db=yes', '--allow=env');
    expect(await profile()).toEqual([
      { role: 'web', Rack: '007', db: 'yes' },
      ['containers', 'env', 'programs'],
    ]);
    const options = ['--meta=role=db', '--meta=Rack=', '--allow=none,file'];
    expect((await change(...options)).text).toContain('Its settings were updated');
    expect(await profile()).toEqual([{ role: 'db', db: 'yes' }, ['file']]);
    expect((await change(...options)).text).toContain('Nothing was changed');
  },
);

test.each([
  ['--meta=web', 'write KEY=VALUE'],
  ['--meta=a.b=c', 'a key has 1 to 128'],
  ['--meta=a=1,b=2', 'its own --meta'],
  ['--meta=a=1 --meta=a=2', 'only once for "a"'],
  ['--meta=a=$\u007bfile:/etc/shadow}', 'cannot refer to a variable or file'],
  ['--meta=a=1\nserver:', 'control characters'],
  ['--meta=role=web', 'node_meta.role contradicts --meta role=web'],
  ['--allow=plugins', 'use --allow programs'],
  ['--allow=container', 'did you mean "containers"'],
  ['--allow=programs', '--allow would have no effect'],
  ['--allow=none', 'contradicts --allow none'],
])('enroll refuses %s before it uses the token', async (options, advice) => {
  const [{ token, leader }, host] = [await startServer(), newHost()];
  mkdirSync(host.etc);
  writeFileSync(
    join(host.etc, 'own.yaml'),
    'node_meta: {role: db}\napplied_checks: {enabled: false, allow: [env]}',
  );
  expect((await host.enroll(token, ...options.split(' '))).text).toContain(advice);
  expect([leader.requests, existsSync(host.data)]).toEqual([[], false]);
});

test('--allow on a server that was set up by hand names the setting, and does not advise to remove any', async () => {
  const host = newHost();
  mkdirSync(host.etc);
  writeFileSync(join(host.etc, 'own.yaml'), 'server: true\nbootstrap_expect: 1');
  const { text } = await host.command(['enroll', '--config', host.etc, '--allow=programs']);
  expect(text).toMatch(/not enrolled.*applied_checks.allow/);
});

test.each([
  ['agent.yaml', /agent.yaml.*node_meta.role.*no effect.*enrollment.yaml/, 'a: "b" #c'],
  ['role.yaml', /enrollment.yaml.*node_meta.role.*no effect.*role.yaml/, 'db'],
])('a later %s that contradicts --meta causes a warning', async (file, warning, role) => {
  const host = newHost();
  await host.init('--meta=role=a: "b" #c', '--meta=zone=a');
  writeFileSync(join(host.etc, file), 'node_meta: {role: db, zone: a}');
  const { config } = await loadConfig({ paths: [host.etc], flags: {} });
  expect(config).toMatchObject({ nodeMeta: { role }, warnings: [expect.stringMatching(warning)] });
});

test('init continues after an interruption, but creates no second cluster after its data directory was emptied', async () => {
  const host = newHost();
  await host.init();
  const files = host.files();
  for (const path of ['etc/enrollment.yaml', 'data/enrollment/cert.pem']) rmSync(join(host.folder, path));
  expect((await host.init()).code).toBe(0);
  expect({ ...host.files(), 'cert.pem': '' }).toEqual({ ...files, 'cert.pem': '' });
  rmSync(host.data, { recursive: true });
  expect((await host.init()).text).toContain('is from an earlier cluster');
});

test.each([
  ['bootstrap_expect: 3', 'own.yaml:1:19: bootstrap_expect is for a cluster that is set up by hand'],
  ['acl: {default_policy: allow}', 'acl.default_policy must be deny'],
  ['node_name: other', 'node_name must be web-1'],
  ['checks: [{id: x}]', 'own.yaml:1'],
])('init writes nothing beside a file with %s', async (text, message) => {
  const host = newHost();
  mkdirSync(host.etc);
  writeFileSync(join(host.etc, 'own.yaml'), text);
  expect(await host.init()).toEqual({ code: 1, text: expect.stringContaining(message) });
  expect(readdirSync(host.folder, { recursive: true })).toEqual(['etc', 'etc/own.yaml']);
});

test.runIf(process.geteuid?.() === 0)(
  'root leaves the keys to the owner of the data directory, but not the operator token',
  async () => {
    const host = newHost();
    mkdirSync(host.data);
    chownSync(host.data, 65_534, 65_534);
    for (const folder of [root, host.folder]) chmodSync(folder, 0o755);
    await host.init();
    const owners = ['data/enrollment', 'data/enrollment/key.pem', 'etc/operator.token'].map(
      (path) => statSync(join(host.folder, path)).uid,
    );
    expect(owners).toEqual([65_534, 65_534, 0]);
  },
);

test('commands send the operator token to the agent of this host, and to no other', async () => {
  const host = newHost();
  const recoveryToken = () => host.files()['recovery.token']!.trim();
  const ours = await fakeAgent(() => ({ body: [] }), recoveryToken);
  const other = await fakeAgent(() => ({ body: [] }));
  await host.init('--http-port', ours.address.split(':')[1]!);
  for (const { address } of [ours, other]) await host.command(['join-token', 'list', '--http-addr', address]);
  await host.command(['reload', '--http-addr', ours.address]);
  const sent = [...ours.requests, ...other.requests].map(({ headers }) => headers['x-consul-token']);
  const files = host.files();
  expect(sent).toEqual([files['operator.token']!.trim(), files['recovery.token']!.trim(), undefined]);
});

test('a client gets no key of the CA and no certificate of a server, whatever name it chooses', async () => {
  const { token, serverToken } = await startServer();
  const [client, server] = [newHost(), newHost()];
  expect((await client.enroll(token, '--node', 'server.dc1.rollcall')).code).toBe(0);
  await server.enroll(serverToken);
  const isServer = ({ files }: typeof client) => [
    'ca-key.pem' in files(),
    'operator.token' in files(),
    tls.checkServerIdentity(
      'server.dc1.rollcall',
      new X509Certificate(files()['cert.pem']!).toLegacyObject(),
    ) === undefined,
  ];
  expect(isServer(client)).toEqual([false, false, false]);
  expect(isServer(server)).toEqual([true, true, true]);
});

test('the token can come from a file or the environment', async () => {
  const { token } = await startServer();
  const host = newHost();
  const argv = ['enroll', '--config', host.etc, '--data-dir', host.data, '--bind', '127.0.0.1'];
  writeFileSync(join(host.folder, 'token'), `${token}\n`);
  expect((await host.command([...argv, '--token-file', join(host.folder, 'token')])).text).toContain(
    'is enrolled',
  );
  expect((await host.command(argv, { ROLLCALL_JOIN_TOKEN: token })).text).toContain('Nothing was changed');
  expect((await host.command(argv)).code).toBe(2);
});

const impostors = {
  'another cluster': [
    () => ({ pair: foreign.pairOf('s1', 'server'), ca: foreign.ca }),
    'is for another cluster',
  ],
  'a host that only shows the right CA': [() => ({ pair: foreign.pairOf('s1', 'server') }), 'certificate'],
  'a host that appends its own CA': [
    () => ({ pair: foreign.pairOf('s1', 'server'), ca: own.ca + foreign.ca }),
    'certificate',
  ],
  'a client agent': [() => ({ pair: own.pairOf('server.dc1.rollcall', 'client') }), 'not that of a server'],
  'a server with another time': [() => ({ aheadMs: 7_200_000 }), 'the clock of this host is 2 h behind'],
} as const;

test.each(Object.entries(impostors))(
  'the secret is not sent to %s, and nothing is written',
  async (_, [options, message]) => {
    const { token, leader } = await startServer(options());
    const host = newHost();
    expect(await host.enroll(token)).toEqual({ code: 1, text: expect.stringContaining(message) });
    expect(leader.requests).toEqual([]);
    expect(readdirSync(host.folder)).toEqual([]);
  },
);

test('a token that is cut anywhere, or has another role, is recognized as damaged', async () => {
  const { token } = await startServer();
  const host = newHost();
  const cut = [12, 17, 60, token.length - 8, token.length - 1].map((length) => token.slice(0, length));
  for (const text of [...cut, token.replace('client', 'server')])
    expect((await host.enroll(text)).text).toContain('incomplete or was changed');
});

test('a token with a role of a later release asks for an upgrade', async () => {
  const { token } = await startServer();
  const later = formatJoinToken({ ...parseJoinToken(token), role: 'future' as never });
  expect((await newHost().enroll(later)).text).toMatch(/role "future".*install the version of the servers/);
});

test('a refusal leaves nothing behind', async () => {
  const { token, leader } = await startServer();
  leader.answer = () => ({ outcome: 'refused', message: 'the join token was revoked', isEnrolled: false });
  const host = newHost();
  expect(await host.enroll(token)).toEqual({ code: 1, text: 'rollcall: the join token was revoked\n' });
  expect(readdirSync(host.folder)).toEqual([]);
});

test('after a lost answer there is no configuration, and the repetition has the same key and tokens', async () => {
  const { token, leader } = await startServer();
  leader.answer = () => {
    leader.answer = () => null;
    throw new ExpectedError('OUTCOME_UNKNOWN');
  };
  const host = newHost();
  expect((await host.enroll(token)).text).toContain('run the same command again');
  expect(existsSync(join(host.etc, 'enrollment.yaml'))).toBe(false);
  expect((await host.enroll(token)).code).toBe(0);
  expect(leader.requests[1]).toEqual(leader.requests[0]);
});

test('an enrolled host accepts a repetition with a token that has expired since', async () => {
  const { token, leader } = await startServer();
  const host = newHost();
  await host.enroll(token);
  leader.answer = () => ({ outcome: 'refused', message: 'the join token expired', isEnrolled: true });
  expect(await host.enroll(token)).toEqual({ code: 0, text: expect.stringContaining('already enrolled') });
});

test('a caller without a token gets a limited number of bytes', async () => {
  const { address, leader } = await startServer();
  const connect = async () => {
    const socket = await dialTcp(address);
    await new Promise((written) => socket.write(Buffer.of(enrollmentByte), written));
    const secured = tls.connect({ socket, rejectUnauthorized: false }).on('error', () => {});
    const closed = new Promise((resolve) => secured.once('close', resolve));
    const isGreeted = await Promise.race([
      once(secured, 'data').then(
        () => true,
        () => false,
      ),
      closed.then(() => false),
    ]);
    return { secured, closed, isGreeted };
  };
  const callers = await Promise.all(Array.from({ length: 2 }, connect));
  const greeted = callers.filter(({ isGreeted }) => isGreeted);
  expect(greeted).toHaveLength(2);
  greeted[0]!.secured.write(`{"secret":"${'x'.repeat(20_000)}"}\n`);
  greeted[1]!.secured.write('{"host":null}\n');
  expect(String(await once(greeted[1]!.secured, 'data'))).toContain('"refused"');
  await greeted[0]!.closed;
  expect(leader.requests).toEqual([]);
});

test('a token whose server is down leads to a new token from another server', async () => {
  const host = newHost();
  const token = /rollcall1-client-\S+/.exec((await host.init('--server-port', '1')).text)![0];
  expect((await newHost().enroll(token)).text).toContain('`rollcall join-token create` on a running server');
});
