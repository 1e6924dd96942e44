import { expect, test } from 'vitest';
import { WrittenAlerts } from '../../../../server/notify/records/written-alerts.ts';
import type { Incident, RecordBatch, ToldAlert } from '../../../../server/state/fsm/notify/table.ts';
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

test('a command has only the changed members of an incident, and the servers store all of them', () => {
  const harness = new FsmHarness();
  const { notify } = harness.fsm.state;
  const written = new WrittenAlerts();
  const key = 'incident/chat/7';
  const head = { id: '7', receiver: 'chat', lane: '*', kind: 'combined', scope: '', hasEnded: false };
  const command = { kind: 'notify.save' } as const;
  /** Returns the members in the command. */
  const save = (...members: ToldAlert[]) => {
    const incident = { ...head, number: 1, notifiedClusterMs: 1, members };
    const records: RecordBatch['put'] = [[key, incident]];
    const put = written.withPositions(records, notify);
    harness.commit({ ...command, put, remove: [], announcements: [] });
    written.note(records, notify);
    expect(notify.get(key)).toEqual(incident);
    return (put[0]![1] as Incident).members;
  };
  const [a, b, c] = [toldAlertOf('a'), toldAlertOf('b'), toldAlertOf('c')];
  const recovered = { ...b, current: null };

  expect(save(a, b)).toEqual([a, b]);
  expect(save(a, recovered, c)).toEqual([0, recovered, c]);
  expect(save(c, recovered)).toEqual([2, 1]);
  expect(save(recovered, a, c)).toEqual([1, a, 0]);

  harness.commit({ ...command, put: [], remove: [key], announcements: [] });
  expect(save(a, c)).toEqual([a, c]);
});
