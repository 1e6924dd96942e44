import { expect, test } from 'vitest';
import { WrittenAlerts } from '../../../../server/notify/records/written-alerts.ts';
import type { Incident, ToldAlert } from '../../../../server/state/fsm/notify/incidents.ts';
import type { NotifyBatch } from '../../../../server/state/fsm/notify/rows.ts';
import { FsmHarness } from '../../fsm-harness.ts';

const toldAlertOf = (node: string): ToldAlert => ({
  key: node,
  problem: node,
  alert: {
    node,
    service: '',
    check: '',
    name: '',
    status: 'failed',
    output: '',
    sinceWallMs: 1,
    resolvedWallMs: null,
    labels: {},
    offset: 1,
  },
  severity: 'critical',
  current: 'critical',
  changedClusterMs: 1,
  notifiedClusterMs: 1,
  notifiedOffset: 1,
  isAcknowledged: false,
  flapping: 'no',
  notifiesEnd: true,
});

test('a command has only the changed alerts of an incident, and the servers store all of them', () => {
  const harness = new FsmHarness();
  const { notify } = harness.fsm.state;
  const written = new WrittenAlerts();
  const key = 'chat/7';
  const head = {
    id: '7',
    receiver: 'chat',
    lane: '*',
    kind: 'combined',
    scope: '',
    hasEnded: false,
  } as const;
  const command = { kind: 'notify.store', receipts: [], updates: [] } as const;
  /** Returns the alerts in the command. */
  const save = (...alerts: ToldAlert[]) => {
    const incident = { ...head, number: 1, notifiedClusterMs: 1, alerts };
    const records: NotifyBatch['rows'] = [['incidents', key, incident]];
    const rows = written.withPositions(records, notify);
    harness.commit({ ...command, rows });
    written.note(records, notify);
    expect(notify.incidents.get(key)).toEqual(incident);
    return (rows[0]![2] as Incident).alerts;
  };
  const [a, b, c] = [toldAlertOf('a'), toldAlertOf('b'), toldAlertOf('c')];
  const recovered = { ...b, current: null };

  expect(save(a, b)).toEqual([a, b]);
  expect(save(a, recovered, c)).toEqual([0, recovered, c]);
  expect(save(c, recovered)).toEqual([2, 1]);
  expect(save(recovered, a, c)).toEqual([1, a, 0]);

  harness.commit({ ...command, rows: [['incidents', key, null]] });
  expect(save(a, c)).toEqual([a, c]);
});
