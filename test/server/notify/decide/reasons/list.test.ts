/** For each reason to wait: what the list of problems says, and whether the leader then does that. */
import { expect, test } from 'vitest';
import { reasons } from '../../../../../server/notify/decide/reasons/list.ts';
import { acknowledge, silenceNodes } from '../../commands.ts';
import { type Route, Scenario } from '../../scenario.ts';

interface Story {
  readonly routes?: readonly Route[];
  /** Leaves a problem that waits for the reason. */
  play(run: Scenario): void;
  /** The check or service of that problem. Default: `disk`. */
  readonly about?: string;
  readonly says: string;
  /** The notifications of the next 20 minutes, as `RECEIVER after SECONDS s`. */
  readonly sent: readonly string[];
}

const endSilence = { kind: 'silence.remove', id: 'web' } as const;
const escalating: Route = { receiver: 'ops', escalate_after: '5m', escalate_to: 'boss' };

/** `cart` depends on `disk`. */
function withCart(run: Scenario, status: 'passing' | 'critical'): void {
  run.fleet.setCheck('web', 'cart', status, { depends_on: [{ check: 'disk' }] });
}

function failBoth(run: Scenario): void {
  withCart(run, 'passing');
  withCart(run, 'critical');
  run.disk('critical', 60);
}

const stories: Record<string, Story> = {
  unconfirmed: {
    play(run) {
      run.disk('critical', 10);
      run.write({ kind: 'events.skip', to: 1_000, reason: 'restored' });
    },
    says: 'unconfirmed: the servers have lost recent changes, and wait for a current result',
    sent: ['ops after 90 s'],
  },
  silence_or_maintenance: {
    play(run) {
      run.write(silenceNodes('web'));
      run.disk('critical', 10);
    },
    says: 'silence: upgrade (ann)',
    sent: [],
  },
  parent: { play: failBoth, about: 'cart', says: 'held back while check disk on web is critical', sent: [] },
  start_period: {
    play: (run) => run.check('new', { status: 'critical' }),
    about: 'new',
    says: 'start period: it or its agent has just started or reconnected',
    sent: ['ops after 60 s'],
  },
  recheck: {
    play(run) {
      const resultClusterMs = run.fsm.clusterMs + 17_000;
      run.isRechecked = () => run.fsm.clusterMs >= resultClusterMs;
      run.restart();
      run.write(silenceNodes('web'));
      run.disk('critical', 10);
      run.write(endSilence);
    },
    says: 'silence: rollcall waits for a new result',
    sent: ['ops after 7 s'],
  },
  suppressed_causes: {
    play(run) {
      run.instance('a', 'passing');
      run.write(silenceNodes('web'));
      run.instance('a', 'critical');
      run.seconds(10);
    },
    about: 'shop',
    says: 'silence: upgrade (ann)',
    sent: [],
  },
  no_route: {
    // It is 03:12.
    routes: [{ receiver: 'ops', hours: '03:20-04:00' }],
    play: (run) => run.disk('critical', 60),
    says: 'outside the hours of its routes',
    sent: ['ops after 420 s'],
  },
  suppressed_until_gone: {
    play(run) {
      run.write(silenceNodes('web'));
      run.disk('critical', 10);
      run.record({ kind: 'check.remove', check: 'disk' });
      run.seconds(1);
      run.write(endSilence);
    },
    says: 'ops will be notified if it fails again; it was held back until it was removed',
    sent: [],
  },
  further_finding: {
    routes: [{ receiver: 'ops', delay: '50s' }],
    play(run) {
      run.check('disk', { type: 'disk', status: 'warning', output: '90 % used' });
      run.seconds(60);
      run.write(acknowledge({ node: 'web', check: 'disk' }));
      run.seconds(5);
      run.record({
        kind: 'check.output',
        check: 'disk',
        status: 'warning',
        output: '90 % used. 95 % of the inodes are used',
      });
      run.seconds(10);
    },
    says: 'ops will be notified in 40 s, because this is a further finding',
    sent: ['ops after 40 s'],
  },
  acknowledged: {
    routes: [escalating],
    play(run) {
      run.disk('critical', 10);
      run.write(acknowledge({ node: 'web', check: 'disk' }));
      run.seconds(1);
    },
    says: 'acknowledged by ann',
    sent: [],
  },
  cause: {
    routes: [{ receiver: ['ops', 'boss'] }],
    play(run) {
      run.instance('a', 'passing');
      run.instance('a', 'critical');
      run.seconds(10);
    },
    about: 'shop',
    says: 'its cause is sent to ops, boss instead',
    sent: [],
  },
  no_instances: {
    routes: [{ receiver: 'ops', match: { kind: 'service' }, delay: '30s' }],
    play(run) {
      run.instance('a', 'passing');
      run.instance('a', 'critical');
      run.seconds(10);
      run.shutDown();
    },
    about: 'shop',
    says: 'ops will be notified if it fails again; its instances are gone or in maintenance',
    // After 10 minutes the host is missing, and the rest of the delay passes.
    sent: ['ops after 620 s'],
  },
  delay: {
    routes: [{ receiver: 'ops', delay: '40s', group: 'check', group_wait: '5s' }],
    play: (run) => run.disk('critical', 10),
    says: 'ops will be notified in 35 s',
    sent: ['ops after 35 s'],
  },
  parent_verdict: {
    play(run) {
      withCart(run, 'passing');
      withCart(run, 'critical');
      run.seconds(4);
    },
    about: 'cart',
    says: 'ops will be notified in 6 s, unless a parent has failed too',
    sent: ['ops after 6 s'],
  },
  stopping: {
    routes: [{ receiver: 'ops', match: { kind: 'check' }, delay: '10s' }],
    play(run) {
      for (const [status, seconds] of [
        ['passing', 0],
        ['critical', 9.5],
        ['passing', 5],
        ['critical', 1],
      ] as const) {
        run.instance('a', status);
        run.seconds(seconds);
      }
    },
    about: 'check-a',
    says: 'ops will be notified in 2 s, unless it is only being stopped',
    sent: ['ops after 2 s'],
  },
  parent_recovery: {
    play(run) {
      failBoth(run);
      run.disk('passing', 5);
    },
    about: 'cart',
    says: 'ops will be notified in 25 s, unless it recovers as its parent has',
    sent: ['ops after 25 s'],
  },
  escalation: {
    routes: [escalating],
    play(run) {
      run.write(silenceNodes('web'));
      run.disk('critical', 600);
      run.write(endSilence);
      run.seconds(60);
    },
    says: 'boss will be notified in 4 min',
    sent: ['boss after 240 s'],
  },
};

test.each(reasons.map(({ name }) => name))('the reason %s', (name) => {
  const { routes = [], play, about = 'disk', says, sent } = stories[name]!;
  const run = new Scenario(...routes);
  play(run);
  run.settle();
  expect(run.listed(about).withheld?.text).toBe(says);
  const { wallMs } = run.fsm;
  run.take();
  run.seconds(1_200);
  const firing = run.sent.filter(({ kind }) => kind === 'firing');
  expect(firing.map((each) => `${each.receiver} after ${(each.createdWallMs - wallMs) / 1_000} s`)).toEqual(
    sent,
  );
});

test('the list gives the `group_interval` for a problem that will join an open incident', () => {
  const run = new Scenario({ receiver: 'ops', group: 'node', group_wait: '5s', group_interval: '50s' });
  run.check('load', { status: 'passing' });
  run.disk('critical', 8);
  run.check('load', { status: 'critical' });
  run.seconds(1);
  expect(run.listed('load').withheld?.text).toBe('ops will be notified in 49 s');
  run.seconds(48);
  expect(run.take()).toEqual(['ops firing 1: web (1)']);
  run.seconds(1);
  expect(run.take()).toEqual(['ops firing 2: web web (2)']);
});

test('a check that will run again after its parent has recovered first gets its time to recover', () => {
  const run = new Scenario();
  run.isRechecked = () => false;
  run.restart();
  failBoth(run);
  run.disk('passing', 5);
  expect(run.listed('cart').withheld?.text).toBe(
    'waiting for it to recover, because check disk on web is back',
  );
  run.seconds(30);
  expect(run.listed('cart').withheld?.text).toBe('held back while rollcall waits for a new result');
});

test('receivers that will be notified at the same time are named together', () => {
  const run = new Scenario({ receiver: 'ops', delay: '1m' }, { receiver: 'boss', delay: '1m' });
  run.disk('critical', 20);
  expect(run.listed('disk').withheld?.text).toBe('ops, boss will be notified in 40 s');
});
