import { expect, test } from 'vitest';
import { fullAccess } from '../../../../proto/acl/access.ts';
import type { CatalogQuery } from '../../../../proto/rpc/rpc.ts';
import { runAtOnce } from '../../../../proto/runtime/slices/scheduler.ts';
import { catalogRead, catalogReadWith } from '../../../../server/state/reads/catalog.ts';
import { changesOf, resultOf } from '../../../../server/state/reads/read.ts';
import { applicant, joinTokenOf, tokenFields } from '../../api/enrollment/fixtures.ts';
import { checkOf, FsmHarness, identityOf, put, serviceOf, startMs } from '../../fsm-harness.ts';

/** The client host web-1 and the remote host till-1 run `till`. All that till-1 has chosen contains `own`. */
function start() {
  const harness = new FsmHarness();
  const token = { ...joinTokenOf('t', { site: 'lisbon', services: ['till'] }), role: 'remote' } as const;
  harness.commit({ kind: 'joinToken.create', token });
  harness.commit({
    kind: 'enrollment.enroll',
    ...applicant('till-1', 't', 'remote'),
    ...tokenFields(),
  });
  const register = (node: string, word: string) => {
    const meta = { [`${word}_a`]: '1', [`${word}_b`]: '2' };
    const service = serviceOf('till', { tags: [`${word}-a`, `${word}-b`], meta });
    const records = [
      { kind: 'service.put', revision: 1, observedAtWallMs: startMs, service } as const,
      put(2, checkOf('http', { serviceId: 'till', status: 'critical' })),
    ];
    harness.commit({
      kind: 'journal',
      identity: { ...identityOf(node), meta },
      journalId: 'j',
      records,
    });
    return harness.fsm.state.index;
  };
  const indexBefore = register('web-1', 'trusted');
  register('till-1', 'own');
  return { harness, state: harness.fsm.state, indexBefore };
}

const { state, indexBefore } = start();
const allowing = catalogReadWith({ tags: ['own-a'], meta: ['*_a'] });

test.each<CatalogQuery>([
  ...(['all', 'nodes', 'services', 'serviceNames', 'checks'] as const).map((of) => ({ of })),
  ...(['node', 'nodeChecks'] as const).map((of) => ({ of, node: 'till-1' })),
  ...(['service', 'instances', 'serviceChecks'] as const).map((of) => ({ of, name: 'till' })),
  { of: 'checksInState', states: ['critical'] },
])('the query $of and its changes have only the allowed tags and metadata of a remote host', (query) => {
  const [byDefault, allowed] = [catalogRead, allowing].map((read) =>
    JSON.stringify([
      resultOf(read, state, query, fullAccess),
      changesOf(read, state, query, fullAccess, indexBefore),
    ]),
  );
  expect(byDefault).not.toMatch(/own[-_]/);
  expect(byDefault).toMatch('node' in query ? /till-1/ : /trusted[-_]b/);
  expect(allowed).toMatch(/own[-_]a/);
  expect(allowed).not.toMatch(/own[-_]b/);
});

test.each([
  [{ tags: ['own-a'] }, 0],
  [{ filter: '"own-a" in ServiceTags' }, 0],
  [{ filter: 'ServiceMeta.own_a == "1"' }, 0],
  [{ filter: 'NodeMeta.own_a == "1"' }, 0],
  [{ filter: 'NodeMeta.site == lisbon' }, 1],
])('%j selects %i instances by default', (select, count) => {
  const query: CatalogQuery = { of: 'instances', name: 'till', select: { ...select, pending: 'critical' } };
  const counts = [catalogRead, allowing].map(
    (read) => runAtOnce(read.select!(query, read.rows(state, query, fullAccess))).services.length,
  );
  expect(counts).toEqual([count, 1]);
});

test('an agent gets the whole result again after the patterns have changed', () => {
  const query = { of: 'nodes' } as const;
  const have = resultOf(allowing, state, query, fullAccess);
  expect(resultOf(allowing, state, query, fullAccess, have).changes).toBeDefined();
  expect(resultOf(catalogRead, state, query, fullAccess, have).changes).toBeUndefined();
});

test('the problem of a remote host keeps the tags and metadata that routes and silences match', () => {
  expect([...state.problems.get('till-1')!.values()]).toMatchObject([
    { subject: { tags: ['own-a', 'own-b'], meta: { own_a: '1', own_b: '2' } } },
  ]);
});

test.each([
  ['till-1', ['the host reports: clock']],
  ['web-1', ['keys', 'clock']],
])('the events of %s are %j', (node, outputs) => {
  const { harness } = start();
  harness.newEvents();
  const record = { kind: 'event', observedAtWallMs: startMs, evidence: {} } as const;
  const records = [
    { ...record, revision: 3, event: 'security.keyring_changed', output: 'keys' } as const,
    { ...record, revision: 4, event: 'agent.clock_jumped', output: 'clock' } as const,
  ];
  harness.journal(node, records, 'j');
  expect(harness.events.map(({ Output }) => Output)).toEqual(outputs);
});
