import { expect, test } from 'vitest';
import { ExpectedError } from '../../../proto/errors.ts';
import { inputLimits, piecesValuesMax } from '../../../proto/rpc/input-limits.ts';
import { connected } from './connected.ts';

test.each([
  ['an answer in pieces', async () => Array(piecesValuesMax).fill(0)],
  ['an answer in one frame', async () => Array(inputLimits.usual.valuesMax).fill('')],
  [
    'an error',
    () => Promise.reject(new ExpectedError('BUSY', '', { data: Array(inputLimits.small.valuesMax).fill(0) })),
  ],
])('%s with too many values is decoded only if a server sends it', async (_, status) => {
  const isTooLarge = async (kind: 'agent' | 'server') => {
    const { near } = await connected({ calls: { status: status as never } }, {}, kind);
    return near.call('status', {}).then(
      () => false,
      ({ code }) => code === 'TOO_LARGE',
    );
  };
  expect([await isTooLarge('agent'), await isTooLarge('server')]).toEqual([true, false]);
});
