import { expect, test } from 'vitest';
import { runsPrograms } from '../../../proto/schema/check-type-table.ts';
import { checkTypeSchemas } from '../../../proto/schema/definitions/check-types.ts';

test('only check types that run a program from the definition must be enabled', () => {
  const naming = checkTypeSchemas.filter(({ keys }) => 'args' in keys).map(({ type }) => type);
  expect(checkTypeSchemas.map(({ type }) => type).filter(runsPrograms)).toEqual(naming);
  expect(naming).toContain('script');
});
