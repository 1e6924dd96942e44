import { expect, test } from 'vitest';
import { keyFromBase64 } from '../../../../proto/gossip/encryption.ts';
import { rollcall } from '../harness.ts';

test('keygen prints only a new gossip key of 32 bytes', async () => {
  const [first, second] = [await rollcall(['keygen']), await rollcall(['keygen'])];
  expect(first).toMatchObject({ code: 0, error: '' });
  expect(keyFromBase64(first.out.trimEnd())).toHaveLength(32);
  expect(second.out).not.toBe(first.out);
});
