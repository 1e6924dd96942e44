/**
 * The `snmp` check against Net-SNMP's snmpd (5.9.3 in Debian 12), which listens on loopback and keeps its
 * state in a temporary folder.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import dgram from 'node:dgram';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { hostLookup } from '../../checks/host/dns/lookup.ts';
import { hostDialer } from '../../checks/host/network/dialer.ts';
import { snmpCheck } from '../../checks/types/snmp.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { define } from '../checks/fakes.ts';
import { context, until } from '../checks/real-host.ts';
import { describeWithPeers, findProgram } from '../peers.ts';
import { freePort } from '../ports.ts';

const own = '1.3.6.1.4.1.8072.9999';
const ifName = '1.3.6.1.2.1.31.1.1.1.1';
const ifHCInOctets = '1.3.6.1.2.1.31.1.1.1.6';
/** Rises by one with each request. */
const snmpInPkts = '1.3.6.1.2.1.11.1.0';

/** prtMarkerSuppliesEntry of the Printer MIB: column 8 has the capacities, and column 9 the levels. */
const supplies = '1.3.6.1.2.1.43.11.1.1';

const users = [
  ['md5', 'MD5', 'aes', 'AES'],
  ['sha', 'SHA', 'aes256', 'AES-256'],
  ['sha224', 'SHA-224', 'aes', 'AES'],
  ['sha256', 'SHA-256', 'aes256', 'AES-256'],
  ['sha384', 'SHA-384', 'aes', 'AES'],
  ['sha512', 'SHA-512', 'aes', 'AES'],
] as const;

const configuration = `
sysLocation cellar
view system included .1.3.6.1.2.1.1
rocommunity everything 127.0.0.1
rocommunity6 everything ::1
rocommunity limited 127.0.0.1 -V system
${users.map(([name, auth, , priv]) => `createUser ${name} ${auth} authsecret ${priv} privsecret\nrouser ${name} priv`).join('\n')}
createUser cisco SHA authsecret AES-256-C privsecret
rouser cisco priv
createUser signed SHA authsecret
rouser signed auth
createUser open
rouser open noauth
override .${own}.1.0 integer -5
override .${own}.2.0 octet_str "0.75"
override .${own}.3.1.7 octet_str "/"
override .${own}.3.1.9 octet_str "/var"
override .${own}.3.2.7 integer 10
override .${own}.3.2.9 integer 850
override .${own}.3.3.7 integer 0
override .${own}.3.3.9 integer 1000
override .${own}.4.0 octet_str "44.40 degrees C"
override .${own}.5.0 octet_str "21,5"
override .${own}.6.0 octet_str "500 MB"
override .${own}.7.0 octet_str "2 GB"
${[
  ['wwan0', 'spare', 2],
  ['wwan0', 'uplink', 1],
  ['C: Label:System 4a1f', 'disk', 1],
]
  .map(
    ([name, alias, state], row) => `override .${own}.8.1.${row + 1} octet_str "${name}"
override .${own}.8.2.${row + 1} octet_str "${alias}"
override .${own}.8.3.${row + 1} integer ${state}`,
  )
  .join('\n')}
${[
  [100, -3],
  [100, -2],
  [-2, 40],
  [-2, 0],
]
  .map(
    ([capacity, level], row) => `override .${supplies}.8.1.${row + 1} integer ${capacity}
override .${supplies}.9.1.${row + 1} integer ${level}`,
  )
  .join('\n')}
`;

describeWithPeers('snmp checks against snmpd', ['snmpd'], () => {
  let folder: string;
  let port: number;
  let snmpd: ChildProcess;

  async function start(): Promise<void> {
    const addresses = `udp:127.0.0.1:${port},udp6:[::1]:${port}`;
    snmpd = spawn(
      findProgram('snmpd')!,
      ['-f', '-Le', '-r', '-C', '-c', join(folder, 'test.conf'), '-I', '-smux', addresses],
      {
        env: { MIBS: '', SNMP_PERSISTENT_DIR: join(folder, 'state') },
        stdio: ['ignore', 'ignore', 'pipe'],
      },
    );
    let log = '';
    snmpd.stderr!.on('data', (part) => {
      log += part;
    });
    await until(() => {
      if (snmpd.exitCode !== null) throw new Error(`snmpd has exited: ${log}`);
      return log.includes('NET-SNMP version');
    });
  }

  async function stop(): Promise<void> {
    if (snmpd.kill()) await once(snmpd, 'exit');
  }

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'rollcall-snmpd-'));
    port = await freePort();
    await writeFile(join(folder, 'test.conf'), configuration);
    await start();
  });

  afterAll(async () => {
    await stop();
    await rm(folder, { recursive: true });
  });

  let nowMs = 0;
  const type = snmpCheck(hostDialer(hostLookup()), { nowMs: () => nowMs });

  function specOf(keys: object): SpecOf<'snmp'> {
    const community = 'snmp_user' in keys ? {} : { snmp_community: 'everything' };
    return define({ snmp: `127.0.0.1:${port}`, interval: '1m', ...community, ...keys })
      .spec as SpecOf<'snmp'>;
  }

  /** `status: output`, without the address. */
  async function run(spec: SpecOf<'snmp'>, timeoutMs = 30_000): Promise<string> {
    const { status, output } = await type.run(spec, context({ timeoutMs }));
    return `${status}: ${output.replace(/^SNMP \S+ /, '').replaceAll(own, 'OWN')}`;
  }

  const inRow = (name: string) => ({
    snmp_oid: `${own}.3.2`,
    snmp_row: { oid: `${own}.3.1`, name },
    snmp_percent_of: `${own}.3.3`,
  });
  const stateOf = (name: string, alias?: string) => ({
    snmp_oid: `${own}.8.3`,
    snmp_row: { oid: `${own}.8.1`, name, ...(alias && { and: { oid: `${own}.8.2`, name: alias } }) },
    snmp_expect: 1,
  });
  const toner = (row: number) => ({
    snmp_oid: `${supplies}.9.1.${row}`,
    snmp_percent_of: `${supplies}.8.1.${row}`,
    snmp_lower_is_worse: true,
    critical: 5,
  });
  const location = { snmp_oid: '.1.3.6.1.2.1.1.6.0' };
  const v3 = (user: string) => ({
    snmp_user: user,
    snmp_auth_password: 'authsecret',
    snmp_priv_password: 'privsecret',
  });

  test.each<[object, string | RegExp]>([
    [{}, /^passing: 1.3.6.1.2.1.1.3.0 is \d+$/],
    [{ ...location, snmp_expect: ['attic', 'cellar'] }, 'passing: 1.3.6.1.2.1.1.6.0 is "cellar"'],
    [{ ...location, snmp_expect: 'attic' }, 'critical: 1.3.6.1.2.1.1.6.0 is "cellar", expected attic'],
    [{ ...location, warning: 5 }, 'critical: 1.3.6.1.2.1.1.6.0 is "cellar", expected a number'],
    [{ snmp_oid: `${own}.1.0`, snmp_expect: -5 }, 'passing: OWN.1.0 is -5'],
    [{ snmp_oid: `${own}.1.0`, critical: 0 }, 'passing: OWN.1.0 is -5'],
    [
      { snmp_oid: `${own}.1.0`, critical: -5, snmp_lower_is_worse: true },
      'critical: OWN.1.0 is -5 (critical: -5 or less)',
    ],
    [
      { snmp_oid: `${own}.2.0`, warning: 0.5, critical: 1 },
      'warning: OWN.2.0 is 0.75 (warning: 0.5 or more)',
    ],
    [{ snmp_oid: '1.3.6.1.4.1.2021.10.1.6.1', critical: 1e6 }, /^passing: \S+ is [\d.]+$/],
    [
      { snmp_oid: ifHCInOctets, snmp_row: { oid: ifName, name: 'lo' }, critical: 1e30 },
      /^passing: \S+ \(lo\) is \d+$/,
    ],
    [
      { ...inRow('/var'), warning: '80%', critical: '90%' },
      'warning: OWN.3.2.9 (/var) is 850 of 1000: 85 % (warning: 80 or more)',
    ],
    [inRow('/'), 'critical: OWN.3.2.7 (/) is 10 of 0, which is not a percentage'],
    [inRow('/home'), 'critical: none of 2 rows of OWN.3.1 has the name "/home": /, /var'],
    [
      { ...inRow('/'), snmp_community: 'limited' },
      'critical: the device has no rows below OWN.3.1, or does not allow reading them',
    ],
    [
      { snmp_oid: `${own}.1.0`, snmp_community: 'limited' },
      'critical: the device has no value OWN.1.0, or does not allow reading it',
    ],
    [{ snmp_oid: '1.3.6.1.2.1.1.6' }, /^critical: the device has no value .* ends with \.0$/],
    [{ snmp_oid: `${own}.4.0`, warning: 40 }, 'warning: OWN.4.0 is 44.40 degrees C (warning: 40 or more)'],
    [{ snmp_oid: `${own}.5.0`, warning: 21.4 }, 'critical: OWN.5.0 is "21,5", expected a number'],
    [{ snmp_oid: `${own}.5.0`, warning: 21.4, snmp_decimal_comma: true }, /^warning: OWN.5.0 is 21,5 /],
    [
      { snmp_oid: `${own}.6.0`, snmp_percent_of: `${own}.7.0` },
      /^critical: .* 2 GB, which is not a percentage$/,
    ],
    [stateOf('wwan0'), /^critical: OWN.8.3.1 \(wwan0\) is 2, expected 1; more rows match .*\(index 2\)/],
    [stateOf('wwan0', 'up*'), 'passing: OWN.8.3.2 (wwan0) is 1'],
    [stateOf('wwan0', 'disk'), 'critical: no row with the name "wwan0" has "disk" in OWN.8.2'],
    [stateOf('C:*'), 'passing: OWN.8.3.3 (C: Label:System 4a1f) is 1'],
    [toner(1), /^passing: .* is -3: some remains$/],
    [{ ...toner(1), snmp_percent_of: undefined }, /^passing: .* is -3: some remains$/],
    [toner(3), /^passing: .* is 40: the printer does not know the capacity$/],
    [toner(4), /^critical: .* is 0: nothing remains/],
    [{ snmp_user: 'open' }, /^passing/],
    [{ snmp_user: 'signed', snmp_auth_password: 'authsecret' }, /^passing/],
    [{ ...v3('cisco'), snmp_priv_protocol: 'aes256c' }, /^passing/],
    [v3('nobody'), 'critical: the device does not know snmp_user'],
    [v3('sha256'), 'critical: snmp_auth_password or snmp_auth_protocol is wrong'],
    [v3('signed'), 'critical: the device has no authentication or no encryption for this user'],
    [{ snmp_user: 'cisco', snmp_auth_password: 'authsecret' }, /^critical: access is denied/],
  ])('%j gives %s', async (keys, expected) => {
    const result = await run(specOf(keys));
    if (typeof expected === 'string') expect(result).toBe(expected);
    else expect(result).toMatch(expected);
  });

  test.each(users)('v3 finds a row with %s (%s) and %s', async (auth, _, priv) => {
    const keys = { ...v3(auth), snmp_auth_protocol: auth, snmp_priv_protocol: priv, ...inRow('/var') };
    expect(await run(specOf(keys))).toBe('passing: OWN.3.2.9 (/var) is 850 of 1000: 85 %');
  });

  test('a device is reached by name and over IPv6', async () => {
    for (const host of ['localhost', '[::1]'])
      expect(await run(specOf({ snmp: `${host}:${port}` }))).toMatch(/^passing/);
  });

  test('without a response, the output names the keys that can be wrong', async () => {
    expect(await run(specOf({ snmp_community: 'wrong' }), 100)).toMatch(
      /^critical: no response.*snmp_community/,
    );
    expect(await run(specOf(v3('cisco')), 300)).toMatch(/^critical: .*snmp_priv_protocol is wrong/);
  });

  /** The address of a relay to snmpd that can change its responses, or drop them with null. */
  async function relay(change: (response: Buffer) => Buffer | null): Promise<string> {
    const socket = dgram.createSocket('udp4');
    let client = 0;
    socket.on('message', (datagram, from) => {
      if (from.port !== port) client = from.port;
      const passed = from.port === port ? change(datagram) : datagram;
      if (passed !== null) socket.send(passed, from.port === port ? client : port, '127.0.0.1');
    });
    await once(socket.bind(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void socket.close());
    return `127.0.0.1:${socket.address().port}`;
  }

  test('a level that the printer does not know is inconclusive once, and then keeps the status', async () => {
    const spec = specOf(toner(2));
    expect(await type.run(spec, context())).toMatchObject({ status: 'passing', isInconclusive: true });
    expect(await type.run(spec, context())).toEqual({
      status: 'passing',
      output: expect.stringContaining('does not know the level'),
      hasAnswered: true,
    });
  });

  test('a response from another address is accepted, and other datagrams from there are ignored', async () => {
    const [front, back] = [dgram.createSocket('udp4'), dgram.createSocket('udp4')];
    onTestFinished(() => void [front.close(), back.close()]);
    await once(front.bind(0, '127.0.0.1'), 'listening');
    await once(back.bind(0, '127.0.0.2'), 'listening');
    let client = 0;
    front.on('message', (datagram, from) => {
      if (from.port === port) {
        back.send('hello', client, '127.0.0.1');
        back.send(datagram, client, '127.0.0.1');
      } else {
        client = from.port;
        front.send(datagram, port, '127.0.0.1');
      }
    });
    const snmp = `127.0.0.1:${front.address().port}`;
    expect(await run(specOf({ snmp, ...inRow('/var') }), 6_000)).toMatch(/^passing/);
  });

  test('a request is repeated when its response is lost', async () => {
    let responses = 0;
    const snmp = await relay((response) => (responses++ === 0 ? null : response));
    expect(await run(specOf({ snmp }), 2_400)).toMatch(/^passing/);
  });

  test('a user with a password accepts only authenticated responses', async () => {
    // msgFlags, followed by the security model.
    const snmp = await relay((response) =>
      Buffer.from(response.toString('hex').replace('040101020103', '040100020103'), 'hex'),
    );
    expect(await run(specOf({ snmp, snmp_user: 'signed', snmp_auth_password: 'authsecret' }))).toBe(
      'critical: the response is not authenticated',
    );
  });

  test('a rate is taken between two runs, and a restart of snmpd does not change the status', async () => {
    const spec = specOf({ snmp_oid: snmpInPkts, snmp_rate: true, critical: 4 });
    const after = (ms: number) => {
      nowMs += ms;
      return run(spec);
    };
    expect(await after(0)).toMatch(/^passing: .* the rate is known after the next run$/);
    expect(await after(500)).toBe(`passing: ${snmpInPkts} rises by 2 per second`);
    expect(await after(200)).toBe(`critical: ${snmpInPkts} rises by 5 per second (critical: 4 or more)`);
    await stop();
    expect(await after(500)).toMatch(/^critical: .*connection refused$/);
    await start();
    expect(await after(500)).toMatch(/^critical: .* the counter began again/);
    expect(await after(500)).toMatch(/^passing/);
  });
});
