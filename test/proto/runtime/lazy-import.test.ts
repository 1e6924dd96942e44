import { expect, test } from 'vitest';
import { lazyImport } from '../../../proto/runtime/lazy-import.ts';

test('a module is loaded on first use and then returned synchronously', async () => {
  let loads = 0;
  const part = lazyImport(async () => ({ serial: ++loads }));
  expect(loads).toBe(0);
  expect(await part()).toEqual({ serial: 1 });
  expect(part()).toEqual({ serial: 1 });
  expect(loads).toBe(1);
});

test('a failed import is tried again', async () => {
  let loads = 0;
  const part = lazyImport(async () => {
    loads++;
    if (loads === 1) throw new Error('not this time');
    return loads;
  });
  await expect(part()).rejects.toThrow('not this time');
  expect(await part()).toBe(2);
});
