import { expect, test } from 'vitest';
import { effectsOf } from '../../../../server/leader/applied/effects.ts';
import { planApply } from '../../../../server/leader/applied/plan.ts';
import { enrollRemote, harnessAtLevel2 } from '../liveness/remote-fixtures.ts';
import { finish, sourcesOf } from './sources.ts';

test.each([
  ['lisbon', []],
  ['lisbno', [expect.stringContaining('"lisbno": did you mean "lisbon"?')]],
])('the site of a join token is known before a host has joined: %s', (site, expected) => {
  const harness = harnessAtLevel2();
  enrollRemote(harness, 'till-1', 'lisbon');
  const { state } = harness.fsm;
  const sources = sourcesOf({
    fleet_checks: [{ id: 'a', load: true, interval: '1m', select: { meta: { site } } }],
  });
  const { warnings } = finish(effectsOf(state, finish(planApply(state, sources, false))));
  expect(warnings).toEqual([expect.stringContaining('runs nowhere until one does'), ...expected]);
});
