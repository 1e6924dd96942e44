import { expect, test } from 'vitest';
import { rootOf } from '../../../../../server/state/fsm/causes/graph.ts';
import { AvailabilityHarness } from './harness.ts';

/**
 * The target `blog` and its parent. `internet` notices a failure within 28 s, and `blog` a recovery within
 * 40 s.
 */
function started(parent: object = { node: 'internet' }) {
  const harness = new AvailabilityHarness();
  const check = { id: 'port', tcp: 'example.com:443', timeout: '5s' };
  const checks = [
    { ...check, interval: '30s', depends_on: [parent] },
    { ...check, id: 'own', interval: '30s' },
  ];
  harness.alive('proxy');
  harness.register('proxy', 'shop', 'passing');
  harness.define({
    targets: [
      { name: 'internet', checks: [{ ...check, interval: '10s' }] },
      { name: 'blog', checks },
    ],
  });
  /**
   * Plays steps such as `blog critical, 30`, in which a number is a time in seconds. Returns the history of
   * `blog`.
   */
  const play = (steps: string) => {
    for (const step of steps.split(', ')) {
      const [target = '', status, check = 'port'] = step.split(' ');
      const revision = harness.fsm.state.fleetRevision;
      if (status === undefined) harness.pass(Number(step));
      else
        harness.apply({
          kind: 'targets.status',
          v: 1,
          updates: [{ target, revision, check, status, output: '', evidence: null }],
        });
      harness.loadOwnSnapshot();
    }
    return harness.spans('blog', 'node').slice(1).join(', ');
  };
  play('internet passing, blog passing, 100');
  return { harness, play };
}

test.each([
  ['internet critical, blog critical, 300, blog passing, internet passing, 9', 'unknown 300, passing 9'],
  [
    'blog critical, 28, internet critical, 300, internet passing, 40, blog passing, 9',
    'unknown 368, passing 9',
  ],
  ['blog critical, 29, internet critical, 300', 'critical 29, unknown 300'],
  [
    'internet critical, blog critical, 300, internet passing, 41, blog passing, 9',
    'unknown 300, critical 41, passing 9',
  ],
  ['internet critical, blog critical, 300, internet passing, 500', 'unknown 300, critical 500'],
  ['internet critical, blog critical, 60, internet passing, 30, internet critical, 60', 'unknown 150'],
  [
    'internet critical, blog critical, 60, blog critical own, 10, blog passing own, 60',
    'unknown 60, critical 10, unknown 60',
  ],
  ['blog critical, 10, blog passing, 9', 'critical 10, passing 9'],
  ['internet stale, blog critical, 60', 'critical 60'],
  ['internet critical, 300', ''],
])('%s is recorded as: %s', (steps, history) => {
  expect(started().play(steps)).toBe(history);
});

test.each([{ node: 'proxy' }, { service: 'shop' }, { node: 'proxy', check: 'shop' }])(
  'the parent can be %j',
  (parent) => {
    const { harness, play } = started(parent);
    play('blog critical, 30');
    harness.fail('proxy');
    expect(play('60')).toBe('unknown 90');
  },
);

test('a stale parent is the cause of a stale target, but not of a critical target', () => {
  const { harness, play } = started();
  const cause = () => rootOf(harness.fsm.state, { node: 'blog', check: 'port' });
  play('internet stale, blog stale');
  expect(cause()).toMatchObject({ node: 'internet' });
  play('blog critical');
  expect(cause()).toBeNull();
});

test("the names in a host's own depends_on are not stored for a target", () => {
  const { harness, play } = started({ node: 'proxy' });
  harness.fail('proxy');
  Object.assign(harness.fsm.state.catalog.node('proxy')!, { meta: { depends_on: 'invented' } });
  expect(play('blog critical, 60')).toBe('unknown 60');
  expect(harness.fsm.state.failingDependents.get('blog')?.nodes).toEqual(['blog', 'proxy']);
});
