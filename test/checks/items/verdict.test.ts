import { expect, test } from 'vitest';
import { ItemRecords, recordsMax } from '../../../checks/items/records.ts';
import type { ItemState } from '../../../checks/items/verdict.ts';

test.each([
  ['down', false, 'passing'],
  ['down', true, 'critical'],
  ['working undecided unmeasurable down', false, 'critical'],
  ['working finished down', false, 'passing'],
  ['working stopped:1 down:1', true, 'passing'],
  ['working stopped:1 down:2', true, 'critical'],
  ['broken undecided stopped down unmeasurable', false, 'critical'],
  ['broken working', true, 'passing'],
  ['broken finished undecided', true, 'passing'],
  ['unmeasurable', true, 'warning'],
  ['unmeasurable', false, 'passing'],
])('after the observations "%s" (expected to work: %s), an item is %s', (states, isExpected, status) => {
  const records = new ItemRecords('unit', {});
  const results = states.split(' ').map((output) => {
    const [state, runId = ''] = output.split(':');
    return records.judge('a', { state: state as ItemState, output, runId, isExpected });
  });
  expect(results.at(-1)!.status).toBe(status);
});

test('a hidden failure is shown after the current state, without secrets, until the item is removed', () => {
  const records = new ItemRecords('container', { redact: (text) => text.replace('secret', '***') });
  const pause = () => records.judge('a', { state: 'stopped', output: 'paused' });
  records.judge('a', { state: 'broken', output: 'wrong secret' });
  expect(pause().output).toBe('paused. No success since this failure: wrong ***');
  records.keepOnly([]);
  expect(pause().status).toBe('passing');
});

test('the number of records is limited', () => {
  const records = new ItemRecords('unit', {});
  for (let index = 0; index <= recordsMax; index++)
    records.judge(`${index}`, { state: 'working', output: '' });
  expect(records.names()).toHaveLength(recordsMax);
});
