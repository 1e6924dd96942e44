/** The type check runs these assertions. */
import { expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import type { CommandResultOf } from '../../../../server/state/fsm/command.ts';
import { defineTable } from '../../../../server/state/fsm/table.ts';

test('a table with a missing or mismatched part does not compile', () => {
  const table = { name: 'names', empty: () => ({ names: ['a'] }), commands: {} };
  const schema = z.string();
  const save = () => ['a'];
  const load = () => {};
  defineTable({ ...table, restore: null, records: { name: { schema, save, load } } });
  // @ts-expect-error: no restore
  defineTable({ ...table, records: { name: { schema, save, load } } });
  // @ts-expect-error: no schema
  defineTable({ ...table, restore: null, records: { name: { save, load } } });
  // @ts-expect-error: no save
  defineTable({ ...table, restore: null, records: { name: { schema, load } } });
  // @ts-expect-error: no load
  defineTable({ ...table, restore: null, records: { name: { schema, save } } });
  // @ts-expect-error: the schema would reject the saved rows
  defineTable({ ...table, restore: null, records: { name: { schema, save: () => [1], load } } });
});

test('each command has its own result type', () => {
  expectTypeOf<CommandResultOf<'sync'>['repairs']>().toEqualTypeOf<number>();
  expectTypeOf<CommandResultOf<'journal'>>().not.toHaveProperty('repairs');
});
