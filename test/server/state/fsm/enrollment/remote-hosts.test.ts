import { expect, test } from 'vitest';
import type { Role } from '../../../../../proto/enrollment/join-token.ts';
import type { PeerCertificate } from '../../../../../proto/rpc/byte-stream.ts';
import type { JoinTokenDraft } from '../../../../../proto/schema/rpc/enrollment.ts';
import { checkCertificate } from '../../../../../server/authority.ts';
import { checkCommand } from '../../../../../server/raft/consensus/command-schemas.ts';
import { takenName } from '../../../../../server/state/fsm/applied/commands.ts';
import { mayCheckTarget } from '../../../../../server/state/fsm/applied-selection.ts';
import { rejoinRefusalOf } from '../../../../../server/state/fsm/enrollment/rules.ts';
import { applicant, hostOf, joinTokenOf, tokenFields } from '../../../api/enrollment/fixtures.ts';
import { FsmHarness, startMs } from '../../../fsm-harness.ts';

const dayMs = 86_400_000;

/** Has the client agent web-1, and the join tokens `client`, `lisbon`, `porto` and `remote`. */
class Cluster extends FsmHarness {
  constructor() {
    super();
    const initial = {
      host: hostOf('s1', 'server'),
      caFingerprint: 'ca',
      joinTokens: [joinTokenOf('client')],
    };
    this.commit({ kind: 'enrollment.init', ...initial, ...tokenFields() });
    this.addToken('remote', {});
    this.addToken('lisbon', { site: 'lisbon', services: ['pos'] });
    this.addToken('porto', { site: 'porto' });
    this.enroll('web-1', 'client');
    this.alive('web-1');
  }

  addToken(secret: string, fields: Partial<JoinTokenDraft>): void {
    const token = { ...joinTokenOf(secret, fields), role: 'remote' } as const;
    this.commit({ kind: 'joinToken.create', token });
  }

  /** Returns the reason of a refusal, or `enrolled`. */
  enroll(node: string, secret: string, role: Role = secret === 'client' ? 'client' : 'remote'): string {
    const kind = 'enrollment.enroll';
    const { refusal } = this.commit({ kind, ...applicant(node, secret, role), ...tokenFields() });
    return refusal === null ? 'enrolled' : refusal.outcome === 'refused' ? refusal.message : refusal.outcome;
  }

  readmit(node: string, site: string, issuedWallMs: number): void {
    const host = { ...hostOf(node), role: 'remote' } as const;
    const stated = { services: ['pos'], site, issuedWallMs };
    this.commit({ kind: 'enrollment.readmitRemote', host, ...stated, ...tokenFields() });
  }

  limits(node: string) {
    const { role, site, services } = this.fsm.state.enrolledNodes.get(node) ?? {};
    return [role, site, services];
  }

  /** Returns the ports that accept the certificate. `site` is null for the certificate of a client agent. */
  ports(node: string, site: string | null, expiredDays = -1): string[] {
    const certificate: PeerCertificate = {
      ...{ publicKey: hostOf(node).publicKey, isP256: true, isServer: false, enrolledAs: node },
      isVerified: expiredDays < 0,
      validUntilWallMs: startMs - expiredDays * dayMs,
      ...(site !== null && { remote: { site, issuedWallMs: 0 } }),
    };
    return ['rpc', 'remote'].filter((port) => {
      try {
        checkCertificate(
          this.fsm.state,
          node,
          certificate,
          port === 'remote' ? { nowWallMs: startMs } : undefined,
        );
        return true;
      } catch {
        return false;
      }
    });
  }
}

test('the join token decides the site and the services of a remote host, which are none by default', () => {
  const cluster = new Cluster();
  cluster.enroll('till-1', 'lisbon');
  cluster.enroll('probe', 'remote');
  expect(cluster.limits('till-1')).toEqual(['remote', 'lisbon', ['pos']]);
  expect(cluster.limits('probe')).toEqual(['remote', undefined, ['!*']]);
  expect(cluster.enroll('thief', 'lisbon', 'client')).toBe('this join token is for the role remote');
});

test('a remote host cannot be enrolled again without the site and services of its certificate', () => {
  const enroll = { ...applicant('till-1', 'lisbon', 'remote'), ...tokenFields() } as const;
  expect(checkCommand({ kind: 'enrollment.readmit', ...enroll })).toBeInstanceOf(Error);
});

test('a host changes its role or site with a join token, and only its newest certificate works', () => {
  const cluster = new Cluster();
  const { id } = cluster.fsm.state.catalog.node('web-1')!;
  const working = () => [null, 'lisbon', 'porto'].map((site) => cluster.ports('web-1', site));
  const mayFetchKeys = () => rejoinRefusalOf(cluster.fsm.state, hostOf('web-1')) === null;
  expect([working(), mayFetchKeys()]).toEqual([[['rpc'], [], []], true]);
  cluster.enroll('web-1', 'lisbon');
  expect([working(), mayFetchKeys()]).toEqual([[[], ['remote'], []], false]);
  cluster.enroll('web-1', 'porto');
  expect([working(), cluster.limits('web-1')]).toEqual([
    [[], [], ['remote']],
    ['remote', 'porto', ['pos']],
  ]);
  cluster.enroll('web-1', 'client');
  expect([working(), cluster.limits('web-1')]).toEqual([
    [['rpc'], [], []],
    ['client', undefined, undefined],
  ]);
  expect(cluster.fsm.state.catalog.node('web-1')!.id).toBe(id);
  expect(cluster.enroll('s1', 'remote')).toContain('this host is enrolled as a server');
});

test('the certificate of a remote host works for a year after its expiry, but only while its key is enrolled', () => {
  const cluster = new Cluster();
  expect(cluster.ports('probe', '')).toEqual([]);
  cluster.enroll('probe', 'remote');
  expect([150, 365, 367].map((days) => cluster.ports('probe', '', days))).toEqual([
    ['remote'],
    ['remote'],
    [],
  ]);
  cluster.commit({ kind: 'node.retire', node: 'probe', isLeaving: false });
  cluster.readmit('probe', 'lisbon', 2 * startMs);
  expect([cluster.ports('probe', ''), cluster.ports('probe', 'lisbon')]).toEqual([[], []]);
});

test('the command of release 1.1 restores a lost enrollment or a lost change of it, but undoes no later change', () => {
  const cluster = new Cluster();
  cluster.readmit('till-1', 'lisbon', 0);
  expect(cluster.limits('till-1')).toEqual(['remote', 'lisbon', ['pos']]);
  cluster.readmit('web-1', 'lisbon', startMs - dayMs);
  expect(cluster.limits('web-1')[0]).toBe('client');
  cluster.readmit('web-1', 'lisbon', startMs + dayMs);
  expect(cluster.limits('web-1')).toEqual(['remote', 'lisbon', ['pos']]);
  cluster.readmit('s1', 'lisbon', startMs + dayMs);
  expect(cluster.limits('s1')[0]).toBe('server');
});

test('a site and another node cannot have the same name, in any spelling', () => {
  const cluster = new Cluster();
  expect(cluster.enroll('Lisbon', 'lisbon')).toContain("the name of this host's site");
  cluster.enroll('till-1', 'lisbon');
  expect(cluster.enroll('LISBON', 'client')).toContain('lisbon is the name of a site');
  const put = [{ kind: 'targets', name: 'Lisbon' }] as never;
  expect(takenName(cluster.fsm.state, { put, remove: [] })).toContain('site');
  cluster.addToken('upper', { site: 'Lisbon' });
  expect(cluster.enroll('till-2', 'upper')).toContain('--site lisbon');
  cluster.addToken('host', { site: 'WEB-1' });
  expect(cluster.enroll('till-2', 'host')).toContain('there is a node web-1');
});

test.each([
  [[], [], false],
  [['!db-*'], [], false],
  [[], [['role', ['probe']]], false],
  [[], [['site', ['!porto']]], false],
  [[], [['site', ['porto']]], false],
  [['till-*'], [], true],
  [[], [['site', ['lisbon']]], true],
] as const)(
  'a remote host checks a target with the nodes %j and the metadata %j: %s',
  (node, meta, isAllowed) => {
    const remote = { site: 'lisbon', failedAfterMs: 60_000, sleeps: false };
    const host = { name: 'till-1', meta: { role: 'probe', site: 'lisbon' }, remote };
    expect(mayCheckTarget({ node, meta }, host)).toBe(isAllowed);
  },
);
