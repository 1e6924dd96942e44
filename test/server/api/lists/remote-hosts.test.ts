import { expect, test } from 'vitest';
import { fullAccess } from '../../../../proto/acl/access.ts';
import { runAtOnce } from '../../../../proto/runtime/slices/scheduler.ts';
import { listNodes } from '../../../../server/api/lists/catalog-lists.ts';
import { hostsOf } from '../../../../server/api/lists/hosts.ts';
import { remoteCounts } from '../../../../server/state/catalog/remote-counts.ts';
import { identityOf } from '../../fsm-harness.ts';
import { enrollRemote, harnessAtLevel2, remoteIdentityOf } from '../../leader/liveness/remote-fixtures.ts';
import { listQuery } from './queries.ts';

/** Two remote hosts in lisbon, one without a site, and a client agent whose own metadata names that site. */
function cluster() {
  const harness = harnessAtLevel2();
  for (const [name, site] of [['till-1', 'lisbon'], ['till-2', 'lisbon'], ['home']] as const)
    enrollRemote(harness, name, site);
  const client = { ...identityOf('web-1'), meta: { site: 'lisbon' } };
  for (const identity of [client, ...['till-1', 'till-2', 'home'].map((name) => remoteIdentityOf(name))])
    harness.commit({ kind: 'journal', identity, journalId: 'journal', records: [] });
  const list = (selection: { remote?: boolean; site?: string }) => {
    const query = listQuery({ kind: 'host' });
    const hosts = hostsOf(harness.fsm.state, { ...query, ...selection }, fullAccess);
    return runAtOnce(listNodes(hosts, query)).Rows.map(({ Name, Remote }) => [Name, Remote?.Site]);
  };
  const { state } = harness.fsm;
  const counts = () => Object.fromEntries(remoteCounts(state.catalog.nodes(), state.revokedNames).hosts);
  return { harness, list, counts };
}

test('the list of nodes selects remote hosts by their enrollment, and not by metadata', () => {
  const { list } = cluster();
  const ofLisbon = [
    ['till-1', 'lisbon'],
    ['till-2', 'lisbon'],
  ];
  expect(list({})).toEqual([['home', ''], ...ofLisbon, ['web-1', undefined]]);
  expect(list({ remote: true })).toEqual([['home', ''], ...ofLisbon]);
  expect(list({ site: 'lisbon' })).toEqual(ofLisbon);
});

test('the metrics count remote hosts by site and state', () => {
  const { harness, counts } = cluster();
  harness.commit({ kind: 'node.failed', node: 'till-2', life: 1, evidence: null });
  expect(counts()).toEqual({
    '': { alive: 1, failed: 0, left: 0 },
    lisbon: { alive: 1, failed: 1, left: 0 },
  });
});

test('the metrics count a remote host that was stopped as left, and do not count a removed one', () => {
  const { harness, counts } = cluster();
  harness.commit({ kind: 'node.left', node: 'till-1', life: 1, cause: 'leave' });
  harness.commit({ kind: 'node.failed', node: 'till-2', life: 1, evidence: null });
  harness.commit({ kind: 'node.retire', node: 'till-2', isLeaving: false });
  expect(counts().lisbon).toEqual({
    alive: 0,
    failed: 0,
    left: 1,
  });
});
