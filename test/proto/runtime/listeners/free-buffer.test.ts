import { expect, test } from 'vitest';
import { freeBuffer } from '../../../../proto/runtime/listeners/free-buffer.ts';

test('a buffer is emptied, but not a view of a larger one', () => {
  const [own, shared] = [Buffer.alloc(65_536), Buffer.alloc(65_536)];
  freeBuffer(own);
  freeBuffer(shared.subarray(1));
  expect([own.length, shared.length]).toEqual([0, 65_536]);
});
