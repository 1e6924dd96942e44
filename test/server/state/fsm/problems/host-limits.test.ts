/** The host `app` stores as much as it can. The host `web` has an ordinary failure. */
import { expect, test } from 'vitest';
import { dataSize } from '../../../../../server/state/catalog/data-size.ts';
import { checkOf, identityOf } from '../../../fsm-harness.ts';
import { ProblemsHarness } from './harness.ts';

const mebibyte = 1024 * 1024;
const ids = (length: number, prefix = 'c') => Array.from({ length }, (_, at) => `${prefix}${at}`);
const meta = { ...Object.fromEntries(ids(22).map((id) => [id, 'x'.repeat(4_096)])), team: 'blue' };

function failChecks(run: ProblemsHarness, checkIds: string[]): void {
  const checks = checkIds.map((id) => checkOf(id, { status: 'critical' }));
  const identity = { ...identityOf('app'), meta };
  run.apply({ kind: 'sync', identity, journalId: 'j', revision: 0, services: [], checks });
}

test('the problems of a node with many checks keep only the shorter metadata', () => {
  const run = new ProblemsHarness();
  failChecks(run, ['first']);
  expect(run.open()[0]!.meta).toEqual(meta);
  failChecks(run, ids(250));
  expect(dataSize(run.list())).toBeLessThan(9 * mebibyte);
  expect(run.open().filter((problem) => problem.meta.team === 'blue')).toHaveLength(251);
});

test.each([0, 31])(
  'checks that get new ids every %d s displace only the past problems of their host',
  (seconds) => {
    const run = new ProblemsHarness();
    run.addCheck('web', 'disk', { status: 'critical' });
    run.set('web', 'disk', 'passing');
    for (const round of ids(9)) {
      failChecks(run, ['lasting', ...ids(50, round)]);
      run.wait(seconds);
    }
    const past = run.list().filter(({ ended, paused }) => ended !== null || paused !== '');
    expect(dataSize(past)).toBeLessThan(33 * mebibyte);
    expect(past.filter(({ node }) => node === 'web')).toHaveLength(1);
    expect(run.list()).toHaveLength(past.length + 51);
  },
);

test('large deregistered instances displace only those of their host', () => {
  const run = new ProblemsHarness();
  const names = ['shop', ...ids(50)];
  run.register('web', 'a', 'critical');
  for (const name of names) run.register('app', name, 'critical', { name, meta });
  run.wait(70);
  run.deregister('web', 'a');
  for (const name of names) run.deregister('app', name);
  const { removedInstances } = run.fsm.state;
  expect(dataSize([...removedInstances.values()])).toBeLessThan(8 * mebibyte);
  expect(removedInstances.get('shop')!.hosts).toMatchObject([{ node: 'web' }]);
  expect(run.open('service')).toHaveLength(removedInstances.size);
});
