import { expect, test } from 'vitest';
import type { Role } from '../../../../proto/enrollment/join-token.ts';
import type { ByteStream, PeerCertificate } from '../../../../proto/rpc/byte-stream.ts';
import {
  EnrollmentExchanges,
  refusalsMax,
  refusalsPerAddressMax,
} from '../../../../server/api/enrollment/exchanges.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { silent } from '../../fakes.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { hostOf, joinTokenOf, tokenFields } from './fixtures.ts';

function start() {
  const clock = new VirtualClock();
  const harness = new FsmHarness();
  harness.commit({ kind: 'joinToken.create', token: joinTokenOf('join') });
  harness.commit({
    kind: 'joinToken.create',
    token: { ...joinTokenOf('remote'), role: 'remote' },
  });
  const seen = { leaderCalls: 0, warnings: [] as string[] };
  const exchanges = new EnrollmentExchanges({
    authority: {
      ca: '',
      caKey: '',
      datacenter: 'dc1',
      certificateTtlMs: 1,
      initial: null,
      issue: async () => '',
    },
    clock,
    logger: { ...silent, warn: (text) => seen.warnings.push(text) },
    gossip: { members: () => [] },
    state: () => harness.fsm.state,
    rpc: () => ({
      call: async (_, params) => {
        seen.leaderCalls += 1;
        return harness.commit({
          kind: 'enrollment.enroll',
          ...(params as object),
          ...tokenFields(),
        } as never) as never;
      },
    }),
    name: 's1',
    cluster: () => ({ clusterId: 'cluster' }),
    hasLeader: () => true,
    hadLeaderWithKeys: () => true,
    onServerAsked() {},
    keyring: () => ({ keys: [Buffer.alloc(32)], version: 0 }),
    onBug: (error) => expect.unreachable(String(error)),
  });
  /** Returns the greeting and the answer. */
  async function exchange(request: object, certificate: Partial<PeerCertificate>, from: Partial<ByteStream>) {
    const written: Array<Record<string, unknown>> = [];
    const stream: Partial<ByteStream> = {
      remote: { host: '10.0.0.1', port: 1 },
      ...from,
      certificate: () => ({
        publicKey: '',
        isP256: true,
        isVerified: false,
        isServer: false,
        enrolledAs: null,
        ...certificate,
      }),
      receive: (events) => events.onData(Buffer.from(`${JSON.stringify({ ...request, clusterId: '' })}\n`)),
      write: (bytes) => void written.push(JSON.parse(String(bytes))),
      end() {},
    };
    await exchanges.accept(stream as ByteStream);
    return written;
  }
  async function enroll(node: string, secret: string, address = '10.0.0.1') {
    const { publicKey, ...host } = hostOf(node);
    return (await exchange({ host, secret }, { publicKey }, { remote: { host: address, port: 1 } }))[1]!
      .outcome;
  }
  return { clock, seen, enroll, exchange };
}

test('wrong secrets from one address reach the leader and the log a few times, and hinder no valid host there', async () => {
  const { clock, seen, enroll } = start();
  for (let at = 0; at < 100; at++) expect(await enroll('thief', 'guess')).toBe('refused');
  expect(seen.leaderCalls).toBe(refusalsPerAddressMax);
  for (let at = 0; at < 100; at++) expect(await enroll(`web-${at}`, 'join')).toBe('granted');
  await clock.settleFor(60_000);
  expect(seen.warnings.slice(refusalsPerAddressMax)).toEqual([expect.stringContaining('refused 95 more')]);
  await enroll('thief', 'guess');
  expect(seen.warnings.at(-1)).toContain('did not enroll thief (10.0.0.1)');
});

test('wrong secrets from many addresses have a common limit', async () => {
  const { seen, enroll } = start();
  for (let at = 0; at < 100; at++) await enroll('thief', 'guess', `10.0.1.${at}`);
  expect([seen.leaderCalls, seen.warnings.length]).toEqual([refusalsMax, refusalsMax]);
});

test('each port enrolls only its own roles, and the remote port reveals no key and no server', async () => {
  const { seen, exchange } = start();
  const enroll = (role: Role, secret: string, isRemote: boolean) => {
    const { publicKey, ...host } = hostOf('till-1', role);
    return exchange({ host, secret }, { publicKey }, { isRemote });
  };
  for (const role of ['client', 'server'] as const) {
    const written = await enroll(role, 'join', true);
    expect(written[1]).toMatchObject({ outcome: 'refused' });
    expect(JSON.stringify(written)).not.toMatch(/dc1|s1|10\.0/);
  }
  expect((await enroll('remote', 'remote', false))[1]).toMatchObject({ outcome: 'refused' });
  expect(seen.leaderCalls).toBe(0);
  expect((await enroll('remote', 'join', true))[1]).toMatchObject({ outcome: 'refused' });
  expect((await enroll('remote', 'remote', true))[1]).toEqual({
    outcome: 'grantedRemote',
    certificate: '',
    datacenter: 'dc1',
  });
});

test('a remote host gets no gossip key by asking to rejoin, and is never enrolled again as a client', async () => {
  const { seen, exchange } = start();
  const { publicKey, ...host } = hostOf('till-1', 'remote');
  const ofClient = { publicKey, enrolledAs: 'till-1', isVerified: true, validUntilWallMs: 2 ** 50 };
  const ofRemote = { ...ofClient, remote: { site: '', issuedWallMs: 0 } };
  const rejoin = async (certificate: Partial<PeerCertificate>, isRemote: boolean) =>
    (await exchange({ rejoin: true, secretHashes: host.secretHashes }, certificate, { isRemote }))[1];
  const refused = { outcome: 'invalidCertificate' };
  expect(await rejoin(ofRemote, false)).toEqual(refused);
  expect(await rejoin(ofClient, true)).toEqual(refused);
  const { validUntilWallMs: _, ...selfSigned } = { ...ofRemote, isVerified: false };
  expect(await rejoin(selfSigned, true)).toEqual(refused);
  expect(seen.leaderCalls).toBe(0);
  await exchange({ host, secret: 'remote' }, { publicKey }, { isRemote: true });
  expect(await rejoin(ofRemote, true)).toEqual({ outcome: 'enrolled' });
});
