import { expect, test } from 'vitest';
import { workOf } from '../../../../server/leader/applied/agent-work.ts';
import { commandOf, planApply, storedAuthorOf } from '../../../../server/leader/applied/plan.ts';
import type { LeaderContext } from '../../../../server/leader/context.ts';
import { findDefinitionWarnings } from '../../../../server/leader/self-monitoring/refused-definitions.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { finish, sourcesOf } from './sources.ts';

const valid = (id: string) => ({ id, http: 'http://127.0.0.1/', interval: '1m' });
const refused = { ...valid('refused'), body: 'Welcome' };

test('a refused definition cannot be applied', () => {
  const { state } = new FsmHarness().fsm;
  expect(() => finish(planApply(state, sourcesOf({ fleet_checks: [refused] }), false, null))).toThrow(
    'assert.body',
  );
});

test('a stored definition that is refused still runs, an unreadable one stops no other, and a warning names both', () => {
  const harness = new FsmHarness();
  const { state } = harness.fsm;
  const fleet_checks = ['good', 'refused', 'unreadable'].map(valid);
  const plan = finish(planApply(state, sourcesOf({ fleet_checks }), false, null));
  const author = { by: '', token: '' };
  harness.commit({
    kind: 'definitions.store',
    ...commandOf(plan, author, 'dc1'),
    author: storedAuthorOf(plan, author),
  });
  const rows = state.applied.fleet_checks;
  rows.set('refused', { ...rows.get('refused')!, source: JSON.stringify(refused) });
  rows.set('unreadable', { ...rows.get('unreadable')!, source: '{"id":"unreadable","future":true}' });

  const { work } = finish(workOf(state, { name: 'web-1', meta: {} }, ''));
  expect(work!.checks.map(({ definition }) => definition.id)).toEqual(['good', 'refused']);
  const leader = { id: 's1', state: () => state, notify: { config: () => null } } as unknown as LeaderContext;
  expect(finish(findDefinitionWarnings(leader))).toMatchObject([
    { output: expect.stringMatching(/"refused" runs, but .*assert.body.*\n.*cannot read "unreadable"/) },
  ]);
});

test('a warning names the stored routes and silences whose zone is an abbreviation', () => {
  const harness = new FsmHarness();
  const { state } = harness.fsm;
  const routes = ['UTC', 'BST'].map((timezone) => ({ receiver: 'nobody', hours: '09:00-17:00', timezone }));
  Object.assign(state, { appliedNotify: JSON.stringify({ routes }) });
  const match = { node: 'web-1', service: '', check: '', tag: '', labels: {} };
  const common = { by: 'ann', reason: 'work', match, startWallMs: null, durationMs: 60_000 };
  const zones = { written: {}, following: { isInClusterZone: true as const } };
  for (const [id, mark] of Object.entries(zones)) {
    const recurring = { cron: '0 3 * * 0', timezone: 'CET', endWallMs: null, ...mark };
    harness.commit({ kind: 'silence.put', silence: { ...common, id, recurring } });
  }
  const leader = { id: 's1', state: () => state, notify: { config: () => null } } as unknown as LeaderContext;
  expect(finish(findDefinitionWarnings(leader))[0]!.output.split('\n')).toEqual([
    expect.stringMatching(/^The applied notify.routes\[1\].timezone is in use, .* Europe\/London/),
    expect.stringMatching(/^The zone of the silence written is in use, .* Europe\/Berlin/),
  ]);
});
