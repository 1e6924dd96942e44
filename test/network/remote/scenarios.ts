/**
 * Remote agents behind real NAT and proxies. Unless a scenario says otherwise, the round trip takes 150 ms
 * and `failed_after` is 15 s.
 */
import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';
import { until } from '../../bench/support/program.ts';
import { isLongRun } from '../../long-run.ts';
import { type Installation, publicName } from './installation.ts';
import { type Nat, runIn } from './nat.ts';
import {
  proxyPassword,
  type ReverseProxy,
  reloadReverseProxy,
  startReverseProxy,
  startSquid,
} from './proxies.ts';

const [directUrl, proxiedUrl] = [`https://${publicName}:8443`, `https://${publicName}`];

async function addHost(it: Installation, host: string, failedAfter?: string): Promise<Nat> {
  const nat = await it.addNat(host);
  await it.enroll(host);
  await it.startRemote(host, failedAfter);
  return nat;
}

/** The output of `rollcall doctor` on a remote host, whatever its exit code. */
async function doctor(
  it: Installation,
  host: string,
  agent: 'running' | 'stopped' = 'running',
): Promise<string> {
  const flags = agent === 'running' ? [] : ['--config', `/run/${host}/etc`];
  const output = await it.command(host, 'doctor', ...flags).catch(String);
  it.report.log(output);
  assert.equal(output.includes('Needs a running agent'), agent === 'stopped');
  return output;
}

/** The host ends without a last packet, is recorded as failed in time, and recovers when it is back. */
async function losePower(it: Installation, host: string, nat: Nat): Promise<void> {
  it.report.log('--- the host loses power');
  await nat.setLink({ loss: 1 });
  const lostMs = Date.now();
  await it.stop(host);
  // The kernel of a host without power does not repeat its FIN later.
  nat.drop('tcp flags & syn == 0');
  const failed = await it.nextEvent(
    'node.failed',
    ({ Kind, Node }) => Kind === 'node.failed' && Node === host,
  );
  const [afterMs, contactMs] = [
    Date.now() - lostMs,
    Date.parse(String(failed.Evidence?.LastContact)) - lostMs,
  ];
  assert(afterMs > 12_000 && afterMs < 21_000, `the host failed after ${afterMs} ms`);
  assert(
    contactMs > -4_000 && contactMs < 1_500,
    `the last contact is ${contactMs} ms after the loss of power`,
  );
  nat.dropNothing();
  await nat.setLink();
  it.startAgent(host);
  await it.nextEvent('node.recovered', ({ Kind, Node }) => Kind === 'node.recovered' && Node === host);
}

async function nat(it: Installation): Promise<void> {
  it.resolveTo('s1');
  await it.startServers(1, directUrl);
  const link = await addHost(it, 'till');
  assert.doesNotMatch(
    runIn('till', 'ss -Hltun').replace(/^.* 127\.0\.0\.1:.*$/gm, ''),
    /\S/,
    'it opens no port',
  );

  let changedMs = 0;
  await it.expectNothing('till', 'the link is down for 7 s, and returns with a new address', async () => {
    await link.setLink({ loss: 1 });
    await Promise.all([pause(7_000), it.setProbe('till', 'warn').then(() => (changedMs = Date.now()))]);
    link.changePublicAddress();
    await link.setLink();
  });
  const [change] = it.events.filter(({ Check, To }) => Check === 'probe' && To === 'warning');
  assert(Math.abs(Date.parse(change!.ObservedAt) - changedMs) < 2_000, 'the change has its true time');

  await it.expectNothing(
    'till',
    'the NAT forgets the connection',
    async () => {
      const [old] = link.connections();
      for (const side of ['sport', 'dport']) link.drop(`tcp ${side} ${old!.port}`);
      await until(
        'a new connection',
        async () => link.connections().find(({ port }) => port !== old!.port),
        8_000,
      );
      await pause(10_000);
      link.dropNothing();
    },
    12_000,
  );

  await it.expectNothing('till', 'DNS fails, and the connection breaks', () => {
    it.resolveTo(null);
    link.changePublicAddress();
  });

  await it.expectNothing('till', 'the name gets a new address', () => {
    const [old, next] = [it.network.address('s1'), it.network.address('s2')];
    runIn(it.network.namespace('s2'), 'ip link set eth0 down');
    runIn(it.network.namespace('s1'), `ip address add ${next}/24 dev eth0`);
    it.resolveTo('s2');
    link.drop(`ip daddr ${old}`);
  });
  await losePower(it, 'till', link);

  it.report.log('--- DNS is not up at boot');
  await it.stop('till', 'SIGTERM');
  it.resolveTo(null);
  it.startAgent('till');
  await until(
    'the log names DNS',
    async () => /the DNS lookup failed/.exec(it.log('till')) ?? undefined,
    60_000,
  );
  it.resolveTo('s2');
  await it.nextEvent('the host is back', ({ Kind, Node }) => Kind === 'node.joined' && Node === 'till');
}

/** With the default `failed_after`. */
async function slowLink(it: Installation): Promise<void> {
  it.resolveTo('s1');
  await it.startServers(1, directUrl);
  const idle = await addHost(it, 'idle', '60s');
  const slow = await it.addNat('ship');
  await slow.setLink({ roundTripMs: 800, loss: 0.05 });
  await it.enroll('ship');
  await it.startRemote('ship', '60s');
  const [before, startMs] = [idle.bytes(), Date.now()];
  await it.expectNothing(
    'ship',
    '800 ms and 5 % loss, with a new address after a minute',
    async () => {
      await pause(60_000);
      slow.changePublicAddress();
    },
    120_000,
  );
  const megabytes = (((idle.bytes() - before) / (Date.now() - startMs)) * 86_400_000) / 1e6;
  it.report.log(`an idle agent sends and receives ${megabytes.toFixed(1)} MB a day`);
  assert(megabytes <= 5);
}

function behind(proxy: ReverseProxy) {
  return async (it: Installation) => {
    await it.startServers(3, proxiedUrl);
    await startReverseProxy(it, proxy);
    const link = await addHost(it, 'till');
    await it.expectNothing('till', `${proxy} reloads`, () => reloadReverseProxy(it, proxy));
    // The test reads from the first server, so it moves the agent to another one.
    const server = await until(
      'the agent uses s2 or s3',
      async () => {
        const { Rows } = await it.api<{ Rows: { Remote: { Server: string } }[] }>(
          '/v1/lists/nodes?remote&contacts',
        );
        if (/^s[23]$/.test(Rows[0]!.Remote.Server)) return Rows[0]!.Remote.Server;
        link.changePublicAddress();
        await it.expectConnected('till');
        return undefined;
      },
      90_000,
    );
    await it.expectNothing('till', `its server ${server} hangs`, () => it.signal(server, 'SIGSTOP'), 30_000);
    it.signal(server, 'SIGCONT');
    await it.nextEvent(
      'the server is back',
      ({ Kind, Node }) => Kind === 'node.recovered' && Node === server,
    );
    await pause(5_000);
    await losePower(it, 'till', link);
  };
}

/** With the default `failed_after`, so the agent pings every 10 s. */
async function timeLimit(it: Installation): Promise<void> {
  const closeIdleAfter = (limit: string) =>
    startReverseProxy(it, 'nginx', (text) => text.replace('location / {', `$& proxy_read_timeout ${limit};`));
  await it.startServers(1, proxiedUrl);
  await closeIdleAfter('30s');
  await addHost(it, 'till', '60s');
  await it.expectNothing('till', 'nginx closes connections after 30 s without data', () => pause(40_000));
  assert.doesNotMatch(it.log('till'), /was closed/);
  await it.expectNothing('till', 'nginx closes each connection before its first ping', async () => {
    await it.stop('edge', 'SIGTERM');
    await closeIdleAfter('4s');
    const finding = async () => {
      await pause(15_000);
      return (
        /connections were closed after about \d s.*Raise its limit/s.exec(await doctor(it, 'till')) ??
        undefined
      );
    };
    await until('the doctor reports the limit', finding, 120_000);
  });
}

async function brokenReverseProxy(it: Installation): Promise<void> {
  await it.startServers(1, proxiedUrl);
  for (const host of ['a', 'b']) await it.addNat(host);
  await startReverseProxy(it, 'nginx');
  await it.enroll('b');
  await it.stop('edge', 'SIGTERM');
  const faults: [edit: (text: string) => string, expected: RegExp][] = [
    [
      (text) => text.replace(/.*Upgrade.*/, ''),
      /upgrade failed: the remote port .* dropped the header Upgrade.*proxy_set_header/s,
    ],
    [
      (text) =>
        text.replace(
          'location / {',
          'location = /health { return 200; } location / { return 302 https://sso.example.com/login;',
        ),
      /upgrade failed: nginx.* 302 .*redirect to https:\/\/sso/s,
    ],
    [
      (text) => text.replace('location / {', 'location / { default_type text/html; return 200 "Log in";'),
      /upgrade failed: nginx.* 200 .*login page/s,
    ],
  ];
  for (const [edit, expected] of faults) {
    await startReverseProxy(it, 'nginx', edit);
    await assert.rejects(it.enroll('a', '--wait', '3s'), expected);
    assert.match(await doctor(it, 'b', 'stopped'), expected);
    it.startAgent('b');
    const from = it.log('b').length;
    await until('the log says why', async () => expected.exec(it.log('b').slice(from)) ?? undefined, 60_000);
    assert.match(await doctor(it, 'b'), expected);
    await it.stop('b');
    await it.stop('edge', 'SIGTERM');
  }
  await startReverseProxy(it, 'nginx');
  await it.enroll('a');
  for (const host of ['a', 'b']) await it.startRemote(host);
  await addHost(it, 'c');

  it.report.log('--- the reverse proxy fails');
  const { notifications } = it.receivers;
  const from = notifications.length;
  await it.stop('edge', 'SIGTERM');
  await until('a notification', async () => notifications[from], 120_000);
  await pause(40_000);
  const told = notifications.slice(from).filter(({ Receiver }) => Receiver === 'pager');
  assert.deepEqual(
    told.map(({ Alerts }) => Alerts.map(({ Check }) => Check)),
    [['_server_remote']],
  );
  assert.match(it.log('a'), /the TCP connection failed: .*connection refused/);
  await startReverseProxy(it, 'nginx');
  for (const host of ['a', 'b', 'c']) await it.expectConnected(host);
}

async function squid(it: Installation): Promise<void> {
  await it.startServers(1, proxiedUrl);
  await startReverseProxy(it, 'nginx');
  const link = await it.addNat('till');
  link.drop(`ip saddr 192.168.1.2 ip daddr != ${it.network.address('exit')}`);
  const outputs: string[] = [];
  const enroll = async (password: string, wait = '3s') => {
    const proxy = `http://till:${password}@${it.network.address('exit')}:3128`;
    outputs.push(
      await it
        .enroll('till', '--proxy', proxy, '--wait', wait)
        .catch((error: Error) => `failed: ${error.message}`),
    );
    it.report.log(outputs.at(-1)!);
    return outputs.at(-1)!;
  };
  await startSquid(it, { inspects: { trustsServer: false, allowsUpgrade: false } });
  assert.match(
    await enroll(`${proxyPassword}-not`),
    /CONNECT request failed: the proxy .* 407 .*user and password/s,
  );
  assert.match(
    await enroll(proxyPassword),
    /the proxy .* 503 .*X-Squid-Error.*certificate that the proxy trusts/s,
  );
  await it.stop('squid');
  await startSquid(it, { inspects: { trustsServer: true, allowsUpgrade: false } });
  assert.match(await enroll(proxyPassword), /dropped the header.*http_upgrade_request_protocols/s);
  await it.stop('squid');
  await startSquid(it, { inspects: { trustsServer: true, allowsUpgrade: true } });
  assert.doesNotMatch(await enroll(proxyPassword, '30s'), /^failed/);
  await it.startRemote('till');
  await it.expectNothing(
    'till',
    'Squid restarts, no longer inspects TLS, and cannot resolve the name',
    async () => {
      it.resolveTo(null);
      await it.stop('squid');
      await startSquid(it);
    },
  );
  it.resolveTo('edge');
  await losePower(it, 'till', link);
  outputs.push(it.log('till'), it.log('s1'), await doctor(it, 'till'), await doctor(it, 'till', 'stopped'));
  assert.deepEqual(
    outputs.filter((text) => text.includes(proxyPassword)),
    [],
  );
}

/** With the default `failed_after`. */
async function crowd(it: Installation): Promise<void> {
  const count = isLongRun ? 2_000 : 500;
  const script = (name: string) => [
    process.execPath,
    ...process.execArgv,
    `${import.meta.dirname}/${name}.ts`,
  ];
  const untilConnected = (wanted: number, timeoutMs: number) =>
    until(
      `${wanted} are connected`,
      async () => it.log('crowd').endsWith(`connected ${wanted}\n`) || undefined,
      timeoutMs,
    );
  // With HTTPS, the one process of the crowd would be the slowest part. For the servers, there is no
  // difference.
  const startProxy = () =>
    startReverseProxy(it, 'nginx', (text) => text.replace('listen ', 'listen 80 backlog=4096; listen '));
  await it.startServers(3, `http://${publicName}`);
  await startProxy();
  await addHost(it, 'till', '60s');
  await it.addNat('crowd');
  it.start('crowd', 'crowd', ...script('crowd'), await it.joinToken(), `${count}`);
  await untilConnected(count, 300_000);
  const term = async () =>
    (await it.api<{ Stats: { raft: { term: unknown } } }>('/v1/agent/self')).Stats.raft.term;
  const [termBefore, from] = [await term(), it.events.length];
  // A new connection is no sign of a lost one, because the servers move agents to balance their load.
  const lostConnection = /the connection to \S+ (was closed|has stopped answering)/;

  it.report.log('--- a flood through the reverse proxy, and another from its address');
  it.start('flood', 'exit', ...script('flood'), `${publicName}:80`, 'websockets');
  it.start('silent', 'edge', ...script('flood'), `${it.network.address('s1')}:8443`, 'silent');
  await pause(20_000);
  assert.doesNotMatch(it.log('till'), lostConnection);
  await untilConnected(count, 0);

  it.report.log('--- the reverse proxy restarts during the flood');
  await it.stop('edge', 'SIGTERM');
  const startMs = Date.now();
  await startProxy();
  await pause(3_000);
  await untilConnected(count, 42_000);
  it.report.log(`all are back after ${Date.now() - startMs} ms`);
  await it.expectConnected('till');
  assert.match(it.log('till'), lostConnection);
  assert.equal(await term(), termBefore);
  assert.deepEqual(
    it.events.slice(from).filter(({ Kind }) => Kind === 'node.failed'),
    [],
  );
  assert.match(it.log('flood'), / 403/);
  assert.doesNotMatch(it.log('flood'), / 101/);
}

export const scenarios: Readonly<Record<string, (it: Installation) => Promise<void>>> = {
  nat,
  'slow-link': slowLink,
  nginx: behind('nginx'),
  haproxy: behind('HAProxy'),
  traefik: behind('Traefik'),
  caddy: behind('Caddy'),
  'time-limit': timeLimit,
  'broken-reverse-proxy': brokenReverseProxy,
  squid,
  crowd,
};
