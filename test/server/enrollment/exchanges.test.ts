import { expect, test } from 'vitest';
import type { ByteStream } from '../../../proto/rpc/byte-stream.ts';
import {
  EnrollmentExchanges,
  refusalsMax,
  refusalsPerAddressMax,
} from '../../../server/enrollment/exchanges.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { silent } from '../fakes.ts';
import { FsmHarness } from '../fsm-harness.ts';
import { hostOf, joinTokenOf, tokenFields } from './fixtures.ts';

function start() {
  const clock = new VirtualClock();
  const harness = new FsmHarness();
  harness.commit({ kind: 'joinToken.create', v: 1, token: joinTokenOf('join') });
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
          v: 1,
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
  async function enroll(node: string, secret: string, address = '10.0.0.1'): Promise<string> {
    const { publicKey, ...host } = hostOf(node);
    let answer = '';
    const stream: Partial<ByteStream> = {
      remote: { host: address, port: 1 },
      certificate: () => ({ publicKey, isP256: true, isVerified: false, isServer: false, enrolledAs: null }),
      receive: (events) => events.onData(Buffer.from(`${JSON.stringify({ host, secret, clusterId: '' })}\n`)),
      write(bytes) {
        answer = String(bytes);
        return true;
      },
      end() {},
    };
    await exchanges.accept(stream as ByteStream);
    return JSON.parse(answer).outcome;
  }
  return { clock, seen, enroll };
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
