import { expect, test } from 'vitest';
import type { JoinTokenDraft } from '../../../../../proto/schema/rpc/enrollment.ts';
import { mayEvict } from '../../../../../server/state/fsm/enrollment/host-names.ts';
import { mayReturn, refusalOf } from '../../../../../server/state/fsm/enrollment/rules.ts';
import { applicant, hostOf, joinTokenOf, tokenFields } from '../../../api/enrollment/fixtures.ts';
import { FsmHarness, identityOf, startMs } from '../../../fsm-harness.ts';

const tokens: Record<string, Partial<JoinTokenDraft>> = {
  client: { role: 'client' },
  remote: {},
  lisbon: { site: 'lisbon' },
  porto: { site: 'porto' },
  'replace lisbon': { site: 'lisbon', mayReplace: true },
  'replace *1': { nodes: ['*1'], mayReplace: true },
};
const hosts = {
  'web-1': 'client',
  'laptop-1': 'remote',
  'laptop-2': 'remote',
  'till-1': 'lisbon',
  'porto-1': 'porto',
};

/** The `hosts`, and manual-1 which never enrolled, are switched off with `missing_after: never`. */
class Cluster extends FsmHarness {
  constructor() {
    super();
    const initial = { host: hostOf('s1', 'server'), caFingerprint: 'ca', joinTokens: [] };
    this.commit({ kind: 'enrollment.init', ...initial, ...tokenFields() });
    for (const [secret, fields] of Object.entries(tokens))
      this.commit({
        kind: 'joinToken.create',
        token: joinTokenOf(secret, { role: 'remote', ...fields }),
      });
    for (const [node, secret] of Object.entries(hosts)) this.enroll(node, secret, node);
    for (const node of [...Object.keys(hosts), 'manual-1']) {
      this.startAgent(node);
      this.commit({ kind: 'node.left', node, life: 1, cause: 'leave' });
    }
  }

  startAgent(node: string, nodeId = `id-${node}`): void {
    const identity = { ...identityOf(node), nodeId, settings: { missingAfterMs: null } };
    this.commit({ kind: 'node.alive', identity, incarnation: 0 });
  }

  enroll(node: string, secret: string, key = `new ${node}`): boolean {
    const role = tokens[secret]!.role ?? 'remote';
    const kind = 'enrollment.enroll';
    return this.commit({ kind, ...applicant(node, secret, role, key), ...tokenFields() }).refusal === null;
  }
}

test.each([
  ['remote', []],
  ['lisbon', []],
  ['replace lisbon', ['till-1']],
  ['replace *1', ['laptop-1']],
])(
  'the remote join token "%s" takes the place of these hosts that are switched off: %j',
  (secret, replaced) => {
    const cluster = new Cluster();
    const { joinTokens, enrolledNodes, revokedKeys } = cluster.fsm.state;
    const token = [...joinTokens.values()][Object.keys(tokens).indexOf(secret)]!;
    const evictable = [...enrolledNodes.values()].filter((row) => mayEvict(token, row));
    expect(evictable.map(({ node }) => node)).toEqual(replaced);
    const names = ['TILL-1', 's1', 'manual-1', ...Object.keys(hosts), 'new-1'];
    expect(names.filter((node) => cluster.enroll(node, secret))).toEqual([...replaced, 'new-1']);
    expect([...revokedKeys.values()]).toEqual(replaced);
  },
);

test('a rebuilt host gets its node, and nobody replaces it while it runs', () => {
  const cluster = new Cluster();
  cluster.enroll('till-1', 'replace lisbon');
  cluster.startAgent('till-1', 'new id');
  expect(cluster.fsm.state.catalog.node('till-1')).toMatchObject({ id: 'new id', state: 'alive', life: 2 });
  expect(cluster.enroll('till-1', 'replace lisbon', 'third key')).toBe(false);
});

test('the name of a removed host is free', () => {
  const cluster = new Cluster();
  cluster.commit({ kind: 'node.retire', node: 'web-1', isLeaving: false });
  cluster.commit({ kind: 'enrollment.revokeName', node: 'manual-1' });
  expect([cluster.enroll('web-1', 'remote'), cluster.enroll('manual-1', 'remote')]).toEqual([true, true]);
});

test('only a host that may replace a running host is told to wait', () => {
  const cluster = new Cluster();
  cluster.startAgent('till-1');
  const ask = (secret: string) =>
    refusalOf(cluster.fsm.state, applicant('till-1', secret, 'remote', 'key'), startMs);
  expect(ask('replace lisbon')).toHaveProperty('isTemporary', true);
  expect(ask('lisbon')).not.toHaveProperty('isTemporary');
});

test('a host that an operator has removed enrolls by itself only with a later token, and a replaced one never', () => {
  const cluster = new Cluster();
  const { state } = cluster.fsm;
  const returning = (secret: string) =>
    ['till-1', 'laptop-1', 'forgotten-1'].filter((node) =>
      mayReturn(state, applicant(node, secret, 'remote')),
    );
  cluster.enroll('till-1', 'replace lisbon');
  cluster.commit({ kind: 'node.retire', node: 'laptop-1', isLeaving: false, evenIfAlive: true });
  cluster.commit({ kind: 'joinToken.create', token: joinTokenOf('later', { role: 'remote' }) });
  expect(returning('remote')).toEqual(['forgotten-1']);
  expect(returning('later')).toEqual(['laptop-1', 'forgotten-1']);
});
