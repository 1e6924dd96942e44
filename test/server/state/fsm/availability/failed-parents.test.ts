import { expect, test } from 'vitest';
import { rootOf } from '../../../../../server/state/fsm/causes/graph.ts';
import { Fleet } from '../../../notify/fleet.ts';
import { AvailabilityHarness } from './harness.ts';

/**
 * The target `blog` and its parent. `internet` notices a failure within 28 s, and `blog` a recovery within
 * 40 s.
 */
function started(parent: object = { node: 'internet' }, output = '', level = 8, answer = {}) {
  const harness = new AvailabilityHarness(level);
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
      const revision = harness.fsm.state.appliedRevision;
      if (status === undefined) harness.pass(Number(step));
      else
        harness.apply({
          kind: 'targets.results',
          updates: [{ target, revision, check, status, output, ...answer, evidence: null }],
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
  'a target is down with the parent %j on a host, once the upgrade to 1.5 is finalized',
  (parent) => {
    const histories = [5, 6].map((level) => {
      const { harness, play } = started(parent, '', level);
      play('blog critical, 30');
      harness.fail('proxy');
      return play('60');
    });
    expect(histories).toEqual(['unknown 90', 'critical 90']);
  },
);

const serverError = 'HTTP GET https://blog.example.com/: 500 Internal Server Error Output: no database';

test.each([
  [serverError, 'critical'],
  ['status is 200, expected 204\nHTTP GET https://blog.example.com/: 200 OK Output: ', 'critical'],
  ['dial tcp 192.0.2.1:443: connect: connection refused', 'critical'],
  ['Get "https://blog.example.com/": tls: failed to verify certificate: certificate has expired', 'critical'],
  ['DNS A blog.example.com: no records', 'critical'],
  ['gRPC check blog.example.com:50051: NOT_SERVING', 'critical'],
  ['dial tcp 192.0.2.1:443: i/o timeout', 'unknown'],
  [
    'Get "https://blog.example.com/": dial tcp: lookup blog.example.com on 192.0.2.53:53: connection refused',
    'unknown',
  ],
  ['ICMP 192.0.2.1: no response', 'unknown'],
])('behind a failed router, the output %j of an agent of 1.5 counts as %s', (output, health) => {
  for (const level of [6, 7])
    expect(started(undefined, output, level).play('internet critical, blog critical, 300')).toBe(
      `${health} 300`,
    );
});

test('the finalization stores what the output of an agent of 1.5 says, and later outputs decide nothing', () => {
  const { harness, play } = started(undefined, serverError, 7);
  play('blog critical, 10');
  harness.apply({ kind: 'level.raise', level: 8 });
  expect(harness.fsm.state.catalog.check('blog', 'port')!.hasAnswered).toBe(true);
  expect(play('internet critical, 300')).toBe('critical 310');
  expect(started(undefined, serverError, 8).play('internet critical, blog critical, 300')).toBe(
    'unknown 300',
  );
});

test.each([
  [true, 'any wording', 'critical'],
  [false, serverError, 'unknown'],
])(
  'behind a failed router, hasAnswered: %s with the output %j counts as %s',
  (hasAnswered, output, health) => {
    const { play } = started(undefined, output, 7, { hasAnswered });
    expect(play('internet critical, blog critical, 300')).toBe(`${health} 300`);
  },
);

test('below level 7, an error is unknown time while the parent is in maintenance', () => {
  const { harness, play } = started(undefined, serverError, 6);
  harness.apply({ kind: 'fleet.maintenance', node: 'internet', enable: true, reason: 'new firmware' });
  expect(play('internet critical, blog critical, 300')).toBe('unknown 300');
});

test.each([
  [6, 'critical 60'],
  [7, 'maintenance 60'],
])('at level %i, a target at the address of a host in maintenance is %s', (level, span) => {
  const { harness, play } = started(undefined, '', level);
  const fleet = new Fleet(harness);
  harness.define({
    targets: [{ name: 'ping', checks: [{ id: 'port', icmp: '192.0.2.7', interval: '1m' }] }],
  });
  fleet.addHost('db', { address: '192.0.2.7' });
  fleet.setMaintenance('db', true);
  play('ping critical, 60');
  expect(harness.spans('ping', 'node').at(-1)).toBe(span);
});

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
  play('blog critical, 60');
  expect(harness.fsm.state.failingDependents.get('blog')?.nodes).toEqual(['blog', 'proxy']);
});

test.each([
  [7, 800, 'unknown 300'],
  [7, 1_100, 'critical 300'],
  [6, 1_100, 'unknown 300'],
])('at level %i, a target that fails %i s after its parent is recorded as: %s', (level, seconds, history) => {
  const { play } = started(undefined, '', level);
  expect(play(`internet critical, ${seconds}, blog critical, 300`)).toBe(history);
});
