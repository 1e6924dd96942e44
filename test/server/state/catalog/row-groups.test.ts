import { expect, test, vi } from 'vitest';
import { NodeRows } from '../../../../server/state/catalog/node-rows.ts';
import { RowGroups } from '../../../../server/state/catalog/row-groups.ts';

test('the groups of a large node follow every change, and its rows are read only once', () => {
  const rows = new NodeRows<{ node: string; id: string; group: string }>();
  const groups = new RowGroups(rows, ({ group }) => group);
  const put = (id: string, group: string) => {
    const row = { node: 'web', id, group };
    groups.replace('web', rows.put(row), row);
  };
  const ids = (group: string) => groups.of('web', group).map(({ id }) => id);
  for (let at = 0; at < 300; at++) put(`r${at}`, `g${at}`);
  const readAll = vi.spyOn(rows, 'unsorted');
  expect(ids('g2')).toEqual(['r2']);
  put('r1', 'g2');
  groups.replace('web', rows.remove('web', 'r3'), undefined);
  expect(['g1', 'g2', 'g3'].map(ids)).toEqual([[], ['r1', 'r2'], []]);
  expect(readAll).toHaveBeenCalledOnce();
});
