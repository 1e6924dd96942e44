import { expect, test } from 'vitest';
import type { PeerCertificate } from '../../../../proto/rpc/byte-stream.ts';
import type { EnrollingHost } from '../../../../proto/schema/rpc/enrollment.ts';
import { answerRejoin, type RejoinPorts } from '../../../../server/api/enrollment/rejoin.ts';
import { mayReadmit, rejoinRefusalOf } from '../../../../server/state/fsm/enrollment/rules.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { applicant, hostOf, joinTokenOf, tokenFields } from './fixtures.ts';

/** The state after web-1 has enrolled, and with `isRemoved` after its removal. */
function stateOf(isRemoved = false) {
  const harness = new FsmHarness();
  harness.commit({ kind: 'joinToken.create', token: joinTokenOf('join') });
  harness.commit({ kind: 'enrollment.enroll', ...applicant('web-1'), ...tokenFields() });
  const [id] = harness.fsm.state.joinTokens.keys();
  if (isRemoved) harness.commit({ kind: 'joinToken.revoke', id: id!, withHosts: true });
  return harness.fsm.state;
}

interface Case {
  readonly ports?: Partial<RejoinPorts>;
  readonly certificate?: Partial<PeerCertificate>;
  readonly clusterId?: string;
  readonly isRemovedAtLeader?: boolean;
}

const noLeader = { hasLeader: () => false };
const newKeys = { ...noLeader, hadLeaderWithKeys: () => false };

test.each<[string, string, Case]>([
  ['an enrolled host', 'admitted', {}],
  ['a host that has never reached a server', 'admitted', { clusterId: '' }],
  ['a client agent from before a recovery', 'admitted', { clusterId: 'former' }],
  [
    'a server from before a recovery',
    'otherCluster',
    { clusterId: 'former', certificate: { isServer: true } },
  ],
  ['a host of another cluster with the same CA', 'otherCluster', { clusterId: 'other' }],
  ['an expired or self-signed certificate', 'invalidCertificate', { certificate: { isVerified: false } }],
  ['a certificate that is not from enrollment', 'invalidCertificate', { certificate: { enrolledAs: null } }],
  ['another key under an enrolled name', 'notEnrolled', { certificate: { publicKey: 'b3RoZXI=' } }],
  ['a host whose removal only the leader knows', 'removed', { isRemovedAtLeader: true }],
  [
    'an unknown server without a leader',
    'unavailable',
    { ports: noLeader, certificate: { isServer: true, publicKey: 'b3RoZXI=' } },
  ],
  ['an enrolled host without a leader', 'admitted', { ports: noLeader }],
  ['a removed host without a leader', 'removed', { ports: { ...noLeader, state: () => stateOf(true) } }],
  ['a client agent, if the keys are newer than the last leader', 'unavailable', { ports: newKeys }],
  ['a client agent before Raft runs', 'unavailable', { ports: { ...noLeader, state: () => null } }],
  [
    'a server before Raft runs',
    'admitted',
    { ports: { ...newKeys, state: () => null }, certificate: { isServer: true } },
  ],
])(
  'the answer to %s is %s',
  async (_, outcome, { ports, certificate, clusterId = 'own', isRemovedAtLeader }) => {
    const key = Buffer.alloc(32, 7);
    const answer = await answerRejoin(
      {
        name: 's1',
        gossip: { members: () => [] },
        state: () => stateOf(),
        cluster: () => ({ clusterId: 'own', formerly: ['former'] }),
        hasLeader: () => true,
        hadLeaderWithKeys: () => true,
        onServerAsked() {},
        rpc: () => ({
          call: async (_, host) =>
            ({ refusal: rejoinRefusalOf(stateOf(isRemovedAtLeader), host as never) }) as never,
        }),
        keyring: () => ({ keys: [key], version: 1 }),
        ...ports,
      },
      { rejoin: true, clusterId },
      {
        publicKey: hostOf('web-1').publicKey,
        isP256: true,
        isVerified: true,
        isServer: false,
        enrolledAs: 'web-1',
        ...certificate,
      },
    );
    expect(answer.outcome).toBe(outcome);
    expect(JSON.stringify(answer).includes(key.toString('base64'))).toBe(outcome === 'admitted');
  },
);

test.each<[string, boolean, EnrollingHost, boolean?]>([
  ['a client that the servers do not know', true, hostOf('web-2')],
  ['a removed client', false, hostOf('web-1'), true],
  [
    'a removed client under another name',
    false,
    { ...hostOf('web-2'), publicKey: hostOf('web-1').publicKey },
    true,
  ],
  ['another key under an enrolled name', false, { ...hostOf('web-2'), node: 'WEB-1' }],
  [
    'a client with the tokens of another host',
    false,
    { ...hostOf('web-2'), secretHashes: hostOf('web-1').secretHashes },
  ],
  ['a server that the servers do not know', false, { ...hostOf('web-2'), role: 'server' as const }],
])('%s is enrolled by its certificate after a restore: %s', (_, isAllowed, host, isRemoved = false) => {
  expect(mayReadmit(stateOf(isRemoved), host)).toBe(isAllowed);
});
