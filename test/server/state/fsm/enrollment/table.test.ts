import { expect, test } from 'vitest';
import { hashSecret } from '../../../../../proto/acl/secret.ts';
import { encode } from '../../../../../proto/encoding/codec.ts';
import { joinTokenId, type Role } from '../../../../../proto/enrollment/join-token.ts';
import type { JoinTokenDraft } from '../../../../../proto/schema/rpc/enrollment.ts';
import { commandLevels } from '../../../../../proto/version.ts';
import { TokenAccess } from '../../../../../server/api/acl/token-access.ts';
import { checkCertificate } from '../../../../../server/authority.ts';
import { recordsIn } from '../../../../../server/state/fsm/restore-snapshot.ts';
import { sharedLimits } from '../../../../../server/state/fsm/shared-limits.ts';
import { viewState } from '../../../../../server/state/fsm/snapshot.ts';
import { VirtualClock } from '../../../../sim/machine/clock.ts';
import { applicant, hostOf, joinTokenOf, tokenFields } from '../../../api/enrollment/fixtures.ts';
import { tokenOf } from '../../../api/rpc/tokens.ts';
import { checkOf, FsmHarness, identityOf, membershipOf, put, startMs } from '../../../fsm-harness.ts';

const initial = {
  kind: 'enrollment.init',
  host: hostOf('s1', 'server'),
  caFingerprint: 'ca',
  joinTokens: [joinTokenOf('join')],
} as const;

class Cluster extends FsmHarness {
  /** Another key than `s1` gives the cluster another first server, CA and join token. */
  constructor(nodes: string | string[] = [], key = 's1') {
    super();
    const other = { host: hostOf('s1', 'server', key), caFingerprint: key, joinTokens: [joinTokenOf(key)] };
    this.commit({ ...initial, ...(key !== 's1' && other), ...tokenFields() });
    this.alive('s1');
    for (const node of [nodes].flat()) {
      this.enroll(node);
      this.alive(node);
    }
  }

  addToken(secret: string, fields: Partial<JoinTokenDraft>): void {
    this.commit({ kind: 'joinToken.create', token: joinTokenOf(secret, fields) });
  }

  /** The reason of a refusal, or `enrolled`. */
  enroll(node: string, { secret = 'join', role = 'client' as Role, key = node } = {}): string {
    const body = { ...applicant(node, secret, role, key), ...tokenFields() };
    const { refusal } = this.commit({ kind: 'enrollment.enroll', ...body });
    return refusal === null ? 'enrolled' : refusal.outcome === 'refused' ? refusal.message : refusal.outcome;
  }

  left(node: string, cause: 'leave' | 'operator' = 'leave'): void {
    this.commit({ kind: 'node.left', node, life: this.fsm.state.catalog.node(node)!.life, cause });
  }

  retire(node: string, fields = {}) {
    return this.commit({ kind: 'node.retire', node, isLeaving: false, ...fields });
  }

  access(secret: string) {
    const state = () => this.fsm.state;
    return new TokenAccess({
      clock: new VirtualClock(),
      datacenter: 'dc1',
      defaultPolicy: 'deny',
      state,
    }).accessOf(secret);
  }

  /** Which of the certificate and the three tokens with this key still work. */
  working(node: string, key = node): string[] {
    const certificate = {
      publicKey: hostOf(node, 'client', key).publicKey,
      isP256: true,
      isVerified: true,
      isServer: false,
      enrolledAs: node,
    };
    const uses = {
      certificate: () => checkCertificate(this.fsm.state, node, certificate),
      agent: () => this.access(`${key}-agent`),
      dns: () => this.access(`${key}-dns`),
      admin: () => this.access(`${key}-admin`),
    };
    return Object.entries(uses).flatMap(([name, use]) => {
      try {
        use();
        return [name];
      } catch {
        return [];
      }
    });
  }

  save(): Uint8Array {
    return encode(recordsIn(1, encode(viewState(this.fsm.state).records), commandLevels.supported));
  }

  restore(records: Uint8Array): void {
    this.commit({ kind: 'restore.begin', id: 'r' });
    this.commit({ kind: 'restore.piece', id: 'r', number: 1, records });
    expect(this.commit({ kind: 'restore.finish', id: 'r', pieces: 1 }).error).toBeNull();
  }
}

const everything = ['certificate', 'agent', 'dns', 'admin'];

test('the tokens of a client host write only its own node, and that of DNS nothing', () => {
  const cluster = new Cluster('web-1');
  const rights = [
    ['node:read', 's1'],
    ['service:read', 'shop'],
    ['node:write', 'web-1'],
    ['agent:write', 'web-1'],
    ['node:write', 's1'],
    ['agent:read', 's1'],
    ['service:write', 'shop'],
    ['operator:read', ''],
    ['keyring:read', ''],
    ['acl:read', ''],
  ] as const;
  const allowed = (secret: string) =>
    rights.filter(([right, name]) => cluster.access(secret).allows(right, name));
  expect(allowed('web-1-dns')).toEqual(rights.slice(0, 2));
  expect(allowed('web-1-agent')).toEqual(rights.slice(0, 3));
  expect(allowed('web-1-admin')).toEqual(rights.slice(0, 4));
  expect(allowed('s1-admin')).toEqual(rights);
  expect(allowed('')).toEqual([]);
});

test('after init nobody can bootstrap access control, and a second init brings no revoked token back', () => {
  const cluster = new Cluster();
  const bootstrap = cluster.commit({ kind: 'acl.bootstrap', token: tokenOf('thief'), resetIndex: 0 });
  expect(bootstrap.error?.code).toBe('PERMISSION_DENIED');
  cluster.commit({ kind: 'joinToken.revoke', id: joinTokenId(hashSecret('join')) });
  cluster.commit({ ...initial, ...tokenFields() });
  expect(cluster.enroll('web-1')).toContain('was revoked');
});

test('an unknown or expired token, or one of another role, enrolls nothing', () => {
  const cluster = new Cluster();
  cluster.addToken('old', { expiresWallMs: startMs });
  expect(cluster.enroll('web-1', { secret: 'guess' })).toContain('do not know this join token');
  expect(cluster.enroll('web-1', { secret: 'old' })).toContain('expired at 2026-11-22T03:12:00Z');
  expect(cluster.enroll('web-1', { role: 'server' })).toContain('is for the role client');
  expect([...cluster.fsm.state.enrolledNodes.keys()]).toEqual(['s1']);
});

test('a repetition and a refusal use no place of a token', () => {
  const cluster = new Cluster('db-1');
  cluster.addToken('once', { usesMax: 1 });
  expect(cluster.enroll('db-1', { secret: 'once', key: 'new' })).toContain('is taken');
  expect(cluster.enroll('web-1', { secret: 'once' })).toBe('enrolled');
  expect(cluster.enroll('web-1', { secret: 'once' })).toBe('enrolled');
  expect(cluster.working('web-1')).toEqual(everything);
  expect(cluster.enroll('web-2', { secret: 'once' })).toContain('is used up');
  expect(cluster.enroll('web-1', { secret: 'once', key: 'thief' })).toContain('is used up');
});

const notRetired: Record<string, (cluster: Cluster) => unknown> = {
  runs: () => {},
  'has failed': (cluster) => cluster.failed('web-1'),
  'was shut down': (cluster) => cluster.left('web-1'),
  'has left according to gossip': (cluster) => cluster.left('web-1', 'operator'),
  'was reaped': (cluster) => {
    cluster.failed('web-1');
    cluster.commit({ kind: 'node.reap', node: 'web-1', life: 1 });
  },
  'was named in force-leave while it was alive': (cluster) => cluster.retire('web-1'),
};

test.each(Object.keys(notRetired))(
  'a node that %s keeps its name, its certificate and its tokens',
  (name) => {
    const cluster = new Cluster('web-1');
    notRetired[name]!(cluster);
    for (const node of ['web-1', 'WEB-1'])
      expect(cluster.enroll(node, { key: 'thief' })).toContain('web-1 is taken');
    expect(cluster.working('web-1')).toEqual(everything);
  },
);

test('the names of a host that has not started yet and of an agent with its own certificate are taken', () => {
  const cluster = new Cluster();
  cluster.enroll('web-1');
  cluster.alive('by-hand');
  for (const node of ['web-1', 'by-hand'])
    expect(cluster.enroll(node, { key: 'thief' })).toContain('is taken');
});

test('one key gets one name and one role, and no host replaces the token of another', () => {
  const cluster = new Cluster('web-1');
  cluster.addToken('servers', { role: 'server' });
  expect(cluster.enroll('web-2', { key: 'web-1' })).toContain('keyInUse');
  expect(cluster.enroll('web-1', { secret: 'servers', role: 'server' })).toContain('enrolled as a client');
  const { host, joinSecretHash } = applicant('web-2');
  const secretHashes = { ...host.secretHashes, dns: hashSecret('s1-admin') };
  const body = { host: { ...host, secretHashes }, joinSecretHash, ...tokenFields() };
  expect(cluster.commit({ kind: 'enrollment.enroll', ...body }).refusal).not.toBeNull();
  expect(cluster.access('s1-admin').allows('acl:write', '')).toBe(true);
});

const removals: Record<string, (cluster: Cluster) => unknown> = {
  'force-leave after its failure': (cluster) => [cluster.failed('web-1'), cluster.retire('web-1')],
  'force-leave after its shutdown': (cluster) => [cluster.left('web-1'), cluster.retire('web-1')],
  'force-leave whose gossip came first': (cluster) => [
    cluster.left('web-1', 'operator'),
    cluster.retire('web-1'),
  ],
  'force-leave --revoke': (cluster) => cluster.retire('web-1', { evenIfAlive: true }),
  'force-leave --revoke and a shutdown': (cluster) => [
    cluster.retire('web-1', { evenIfAlive: true }),
    cluster.left('web-1'),
  ],
  leave: (cluster) => [cluster.retire('web-1', { isLeaving: true }), cluster.left('web-1')],
};

test.each(Object.keys(removals))(
  'after %s a node has lost its certificate and its tokens, and its name is free',
  (name) => {
    const cluster = new Cluster('web-1');
    removals[name]!(cluster);
    expect(cluster.working('web-1')).toEqual([]);
    expect(cluster.enroll('web-1')).toBe('keyRevoked');
    expect(cluster.enroll('web-1', { key: 'new' })).toBe('enrolled');
    expect(cluster.working('web-1', 'new')).toEqual(everything);
  },
);

// After `rollcall restore`, the operator token of a lost server stays valid as an ordinary token.
test('a removed host is told to make new secrets, also if one of its tokens now belongs to somebody else', () => {
  const cluster = new Cluster('web-1');
  cluster.retire('web-1', { evenIfAlive: true });
  const { secretHashes } = hostOf('web-1');
  const other = { ...applicant('web-2'), ...tokenFields() };
  cluster.commit({ kind: 'enrollment.enroll', ...other, host: { ...other.host, secretHashes } });
  expect(cluster.enroll('web-1')).toBe('keyRevoked');
});

test('a server keeps its certificate if it runs, or is shut down after it was not allowed to leave', () => {
  const cluster = new Cluster();
  expect(cluster.retire('s1', { evenIfAlive: true }).error?.message).toContain('is a running server');
  cluster.retire('s1', { isLeaving: true });
  cluster.left('s1');
  expect(cluster.working('s1')).toEqual(everything);
});

test('with missing_after: never a host can reboot, and its name is free only while it is away', () => {
  const cluster = new Cluster();
  cluster.enroll('web-1');
  const identity = { ...identityOf('web-1'), settings: { missingAfterMs: null } };
  const start = () => cluster.commit({ kind: 'node.alive', identity, incarnation: 1 });
  start();
  cluster.left('web-1');
  expect(cluster.working('web-1')).toEqual(everything);
  start();
  expect(cluster.enroll('web-1', { key: 'new' })).toContain('is taken');
  cluster.left('web-1');
  expect(cluster.enroll('web-1', { key: 'new' })).toBe('enrolled');
  expect(cluster.working('web-1')).toEqual([]);
});

test('an unconfirmed leave does not free the name of a host with missing_after: never', () => {
  const cluster = new Cluster();
  cluster.enroll('web-1');
  const identity = { ...identityOf('web-1'), settings: { missingAfterMs: null } };
  cluster.commit({ kind: 'node.alive', identity, incarnation: 1 });
  cluster.commit({ kind: 'node.left', node: 'web-1', life: 1, cause: 'leave', isUnconfirmed: true });
  expect(cluster.fsm.state.catalog.node('web-1')?.state).toBe('left');
  expect(cluster.enroll('web-1', { key: 'new' })).toContain('is taken');
  expect(cluster.working('web-1')).toEqual(everything);
});

test('a restore locks out no newer host, and lets no removed host or revoked token back in', () => {
  const cluster = new Cluster('old');
  const snapshot = cluster.save();
  cluster.enroll('new');
  cluster.retire('old', { evenIfAlive: true });
  cluster.commit({ kind: 'joinToken.revoke', id: joinTokenId(hashSecret('join')) });
  cluster.restore(snapshot);
  expect(cluster.working('new')).toEqual(everything);
  expect(cluster.working('s1')).toEqual(everything);
  expect(cluster.working('old')).toEqual([]);
  expect(cluster.enroll('web-1')).toContain('was revoked');
});

test('a certificate is refused under the name of another node', () => {
  const certificate = { publicKey: '', isP256: true, isVerified: true, isServer: false, enrolledAs: 'web-1' };
  expect(() => checkCertificate(null, 'db-1', certificate)).toThrow('showed the certificate of web-1');
});

test('a snapshot of another CA gives its join tokens, hosts and operator tokens no rights', () => {
  const stolen = new Cluster('web-1');
  stolen.addToken('servers', { role: 'server' });
  const cluster = new Cluster([], 'new');
  cluster.restore(stolen.save());
  for (const secret of ['s1-admin', 's1-agent', 'web-1-dns']) expect(() => cluster.access(secret)).toThrow();
  expect(cluster.enroll('thief', { secret: 'servers', role: 'server' })).toContain(
    'do not know this join token',
  );
  expect(cluster.working('s1', 'new')).toEqual(everything);
  cluster.failed('web-1');
  cluster.retire('web-1');
  expect(cluster.enroll('web-1', { secret: 'new', key: 'again' })).toBe('enrolled');
});

test('a snapshot of the same CA brings its hosts back', () => {
  const cluster = new Cluster();
  cluster.restore(new Cluster('web-1').save());
  expect(cluster.working('web-1')).toEqual(everything);
});

test('revoking a join token with its hosts removes also those that never started, but no server', () => {
  const cluster = new Cluster('web-1');
  cluster.journal('web-1', [put(1, checkOf('disk'))]);
  cluster.enroll('hidden');
  const id = joinTokenId(hashSecret('join'));
  expect(cluster.events.at(-1)).toMatchObject({
    Kind: 'node.enrolled',
    Node: 'hidden',
    Evidence: { JoinToken: id },
  });
  cluster.addToken('servers', { role: 'server' });
  cluster.enroll('s2', { secret: 'servers', role: 'server' });
  cluster.alive('s2');
  cluster.commitMembership(membershipOf(['id-s1', 'id-s2']));
  const revoke = (id: string, withHosts: boolean) =>
    cluster.commit({ kind: 'joinToken.revoke', id, withHosts });
  revoke(id, false);
  expect(cluster.working('hidden')).toEqual(everything);
  expect(revoke(id, true)).toMatchObject({ revoked: ['web-1', 'hidden'], servers: [] });
  expect([...cluster.working('hidden'), ...cluster.working('web-1')]).toEqual([]);
  expect(cluster.fsm.state.catalog.checksOf('web-1')).toEqual([]);
  expect(revoke(joinTokenId(hashSecret('servers')), true)).toMatchObject({ revoked: [], servers: ['s2'] });
  expect(cluster.working('s2')).toEqual(everything);
});

test('a journal that was on its way during a revocation writes no check', () => {
  const cluster = new Cluster('web-1');
  cluster.journal('web-1', [put(1, checkOf('disk'))]);
  cluster.retire('web-1', { evenIfAlive: true });
  cluster.journal('web-1', [put(2, checkOf('load'))]);
  expect(cluster.fsm.state.catalog.checksOf('web-1')).toEqual([]);
});

test('a target and an enrolled host that has not started cannot have the same name', () => {
  const cluster = new Cluster();
  const target = (name: string) => ({
    targets: [{ name, checks: [{ id: 'ssh', tcp: 'a.example:22', interval: '30s' }] }],
  });
  cluster.enroll('Web-1');
  expect(() => cluster.define(target('web-1'))).toThrow('is taken by an enrolled host, Web-1');
  cluster.define(target('blog'));
  expect(cluster.enroll('BLOG')).toBe(
    'blog is the name of one of the targets: choose another one with --node',
  );
});

test('a cluster refuses hosts beyond its limit', () => {
  const cluster = new Cluster();
  const { state } = cluster.fsm;
  const { max } = sharedLimits.enrolled_nodes;
  const row = state.enrolledNodes.get('s1')!;
  for (let n = 1; n < max - 1; n++) state.enrolledNodes.set(`h${n}`, { ...row, node: `h${n}` });
  expect(cluster.enroll('web-1')).toBe('enrolled');
  expect(cluster.enroll('web-2')).toContain(`${max} enrolled nodes, which is the limit`);
});
