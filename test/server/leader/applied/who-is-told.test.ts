import { expect, test } from 'vitest';
import { notifyConfigOf } from '../../../../proto/schema/notify/config-of.ts';
import type { Route } from '../../../../proto/schema/notify/settings.ts';
import { findLosses } from '../../../../server/leader/applied/who-is-told.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { finish } from './sources.ts';

function rulesOf(match?: Route['match']) {
  const receivers = [{ name: 'chat', type: 'webhook' as const, url: 'https://example.com/', default: false }];
  return notifyConfigOf({ receivers, routes: [{ receiver: 'chat', ...(match && { match }) }] });
}

test.each<[Route['match'], Route['match'], string[], string[]]>([
  [undefined, undefined, [], []],
  [{ node: 'web-*' }, undefined, [], []],
  [undefined, { node: 'web-*' }, ['db-1'], []],
  [undefined, { severity: 'warning' }, ['db-1', 'web-1'], []],
  [undefined, { kind: 'check' }, ['db-1', 'web-1'], []],
  [{ node: 'web-*' }, { node: 'web-*' }, [], ['db-1']],
  [{ node: 'web-*' }, { node: 'mail-*' }, ['web-1'], ['db-1']],
])(
  'after the route %j has become %j, the hosts %j newly reach nobody, and %j still',
  (before, after, hosts, others) => {
    const harness = new FsmHarness();
    for (const name of ['web-1', 'db-1']) harness.alive(name);
    const losses = findLosses(
      harness.fsm.state,
      { given: [], removed: [] },
      'dc1',
      rulesOf(before),
      rulesOf(after),
    );
    expect(finish(losses)).toMatchObject({ hosts, others });
  },
);
