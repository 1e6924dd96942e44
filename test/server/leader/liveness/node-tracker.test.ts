import { expect, test } from 'vitest';
import type { Observation } from '../../../../proto/rpc/rpc.ts';
import { NodeTracker } from '../../../../server/leader/liveness/node-tracker.ts';
import { declaredBy } from '../../../proto/failures.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

const report: Observation = {
  ...{ node: 'web-2', nodeId: 'id', incarnation: 1, state: 'failed', fromAgoMs: 20_000 },
  observer: 'web-1',
  evidence: declaredBy('web-1'),
};

test.each<[string, Partial<Observation>, unknown]>([
  ['the same failure', {}, report.evidence],
  ['a return', { state: 'alive', incarnation: 2 }, null],
  ['a later failure', { incarnation: 2 }, null],
])('the evidence of a member after its answer to a query about %s', (_, fields, evidence) => {
  const tracker = new NodeTracker(new VirtualClock());
  tracker.noteObservation(report);
  tracker.noteObservation({ ...report, evidence: null, ...fields });
  expect(tracker.facts('s1').observations.map((each) => each.evidence)).toEqual([evidence]);
});
