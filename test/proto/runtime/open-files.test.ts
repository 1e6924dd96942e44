import { expect, test } from 'vitest';
import { loadSafely, openFilesMax } from '../../../proto/runtime/open-files.ts';

test('a module is imported while descriptors are free', async () => {
  expect(openFilesMax()).toBeGreaterThan(128);
  expect(await loadSafely(async () => 'module')).toBe('module');
});
