import { expect, test } from 'vitest';
import { NodeRows } from '../../../../server/state/catalog/node-rows.ts';

test('the rows of a snapshot do not change when a row is replaced before the snapshot is written', () => {
  const rows = new NodeRows<{ node: string; id: string; status: string }>();
  const put = (status: string) => rows.put({ node: 'web-1', id: 'disk', status });
  put('passing');
  // After these two calls the node has a sorted list that no caller holds, which `put` changes in place.
  rows.of('web-1');
  put('warning');
  const frozen = rows.frozenRows(['web-1']);
  put('critical');
  expect([...frozen].map(({ status }) => status)).toEqual(['warning']);
});
