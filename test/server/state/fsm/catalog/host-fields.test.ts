import { expect, test } from 'vitest';
import type { AgentIdentity } from '../../../../../proto/schema/journal.ts';
import { noEvidence } from '../../../../../proto/wording/failure-sentence.ts';
import { type FsmHarness, identityOf, serviceOf } from '../../../fsm-harness.ts';
import { enrollRemote, harnessAtLevel2, remoteIdentityOf } from '../../../leader/liveness/remote-fixtures.ts';

function rowAfter(harness: FsmHarness, identity: AgentIdentity) {
  harness.commit({ kind: 'journal', identity, journalId: 'journal', records: [] });
  return harness.fsm.state.catalog.node(identity.node)!;
}

test('a client agent that claims to be remote gains nothing', () => {
  const harness = harnessAtLevel2();
  const row = rowAfter(harness, remoteIdentityOf('web-1'));
  expect([row.remote, row.settings, row.address]).toEqual([undefined, {}, '10.0.0.1']);
  const evidence = { ...noEvidence, Site: 'call this number' };
  harness.commit({ kind: 'node.failed', node: 'web-1', life: 1, evidence });
  expect(harness.events.at(-1)!.Evidence).toEqual(noEvidence);
});

test.each([
  ['lisbon', { rack: '1', site: 'lisbon' }],
  [undefined, { rack: '1' }],
])('a remote host of the site %s cannot choose its site, its address or gossip', (site, meta) => {
  const harness = harnessAtLevel2();
  enrollRemote(harness, 'till-1', site);
  const claims = { meta: { rack: '1', site: 'porto' }, taggedAddresses: { lan: '10.0.0.9' } };
  const row = rowAfter(harness, { ...identityOf('till-1'), ...claims, settings: { gossipPort: 8301 } });
  expect([row.address, row.taggedAddresses, row.meta, row.settings]).toEqual(['', {}, meta, {}]);
  expect(row.remote).toEqual({ site: site ?? '', failedAfterMs: 60_000, sleeps: false });
});

test('the settings of a remote agent reach its row, but not below the minimum', () => {
  const harness = harnessAtLevel2();
  enrollRemote(harness, 'till-1');
  const row = rowAfter(harness, remoteIdentityOf('till-1', { failedAfterMs: 1, sleeps: true }));
  expect(row.remote).toEqual({ site: '', failedAfterMs: 15_000, sleeps: true });
});

test('a remote agent cannot set a longer failed_after than its configuration allows', () => {
  const harness = harnessAtLevel2();
  enrollRemote(harness, 'till-1');
  const row = rowAfter(harness, remoteIdentityOf('till-1', { failedAfterMs: 1e15 }));
  expect(row.remote?.failedAfterMs).toBe(3_600_000);
});

test('a service of a remote host gives no name to an address in reverse DNS', () => {
  const harness = harnessAtLevel2();
  enrollRemote(harness, 'till-1');
  const service = serviceOf('till', { address: '10.0.0.9' });
  harness.journal('till-1', [{ kind: 'service.put', revision: 1, observedAtWallMs: 0, service }]);
  expect(harness.query({ of: 'services' }).rows.services).toMatchObject([{ name: 'till' }]);
  expect(harness.query({ of: 'address', address: '10.0.0.9' }).rows.services).toEqual([]);
});
