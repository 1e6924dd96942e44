import { expect, test } from 'vitest';
import { fileKeys, keysAt } from '../../../agent/config/schema.ts';

test('keysAt returns the valid keys of each block', () => {
  expect(keysAt([])).toContain('node_name');
  expect(keysAt(['ports'])).toEqual([
    'http',
    'https',
    'read_only',
    'status_page',
    'serf_lan',
    'server',
    'remote',
    'dns',
  ]);
  expect(keysAt(['node_meta'])).toBeUndefined();
  expect(keysAt(['retry_join', 0])).toBeUndefined();
});

test('every key has a description', () => {
  for (const [key, schema] of Object.entries(fileKeys.shape)) expect(schema.description, key).toMatch(/\.$/);
});
