import * as fc from 'fast-check';
import { test } from 'vitest';
import { jsonTexts } from '../../../../../agent/api/http/json/json-text.ts';
import { splitValue } from '../../../../../proto/runtime/slices/pieces.ts';
import { runAtOnce } from '../../../../../proto/runtime/slices/scheduler.ts';
import { largeValue } from '../../../../proto/runtime/slices/large-values.ts';

test('the texts of the pieces are those of JSON.stringify', async () => {
  await fc.assert(
    fc.property(largeValue, fc.boolean(), (value, pretty) => {
      const text = [...jsonTexts(runAtOnce(splitValue(value)).pieces, pretty)].join('');
      return text === (pretty ? `${JSON.stringify(value, null, 4)}\n` : JSON.stringify(value));
    }),
  );
});
