import { expect, test } from 'vitest';
import type { TargetResult } from '../../../../proto/schema/rpc/applied.ts';
import { Reports } from '../../../../server/leader/targets/reports.ts';
import { addRemote, harnessAtLevel2, remoteIdentityOf } from '../liveness/remote-fixtures.ts';

function report(sequence: number, isComplete: boolean, status: TargetResult['status']) {
  const results = [{ target: 'blog', check: 'home', revision: 7, status, isConfirmed: true, output: '' }];
  return { node: 'a', nodeId: 'id', runId: 's', sequence, uptimeMs: 0, isComplete, results };
}

test('changes count only after all earlier reports, and a late report does not replace a newer one', () => {
  const reports = new Reports();
  const status = (revision = 7) => reports.resultOf('a', 'blog', 'home', revision)?.status;
  expect(reports.receive(report(4, false, 'warning'))).toBe(false);
  expect(reports.receive(report(6, true, 'passing'))).toBe(true);
  reports.receive(report(5, true, 'critical'));
  expect(reports.receive(report(8, false, 'critical'))).toBe(false);
  expect([status(), status(8)]).toEqual(['passing', undefined]);
  expect(reports.receive(report(7, false, 'critical'))).toBe(true);
  expect(status()).toBe('critical');
});

test('earlier results count until the last part of a complete report has arrived', () => {
  const reports = new Reports();
  reports.receive(report(1, true, 'critical'));
  reports.receive({ ...report(2, true, 'passing'), results: [], hasMore: true });
  expect(reports.resultOf('a', 'blog', 'home', 7)?.status).toBe('critical');
  reports.receive({ ...report(3, false, 'passing'), results: [] });
  expect(reports.resultOf('a', 'blog', 'home', 7)).toBeUndefined();
});

test('the results of a silent remote agent count until its host has failed', () => {
  const harness = harnessAtLevel2();
  addRemote(harness, remoteIdentityOf('a'));
  const reports = new Reports();
  reports.receive(report(1, true, 'passing'));
  const statusAfter = (passedMs: number) => {
    reports.count(passedMs, new Map(), (node) => harness.fsm.state.catalog.node(node));
    return reports.resultOf('a', 'blog', 'home', 7)?.status;
  };
  expect([statusAfter(65_000), statusAfter(60_000)]).toEqual(['passing', undefined]);
});
