import { expect, test, vi } from 'vitest';
import { z } from 'zod';
import { json } from '../../../../agent/api/http/response.ts';
import { defineRoutes } from '../../../../agent/api/http/route.ts';

const schemas = async () => ({ total: z.object({ Count: z.int() }) });
const handler = () => json({ Count: 1 });
const route = { summary: 'Counts.', access: 'anyone', answer: 'total', handler } as const;

// `test/tsconfig.type-tests.json` fails in CI if one of these compiles.
// @ts-expect-error: a schema that does not exist
defineRoutes(schemas, { 'GET /count': { ...route, body: 'other' } });
// @ts-expect-error: a response that does not fit its schema
defineRoutes(schemas, { 'GET /count': { ...route, handler: () => json({ Count: '1' }) } });
// @ts-expect-error: a single object instead of an array
defineRoutes(schemas, { 'GET /count': { ...route, answer: 'total[]' } });
// @ts-expect-error: JSON without a schema
defineRoutes(schemas, { 'GET /count': { summary: 'Counts.', access: 'anyone', handler } });
// @ts-expect-error: a route without an access rule
defineRoutes(schemas, { 'GET /count': { summary: 'Counts.', answer: 'total', handler } });

test('declaring a route does not load its schemas', () => {
  const load = vi.fn(schemas);
  defineRoutes(load, { 'GET /count': route });
  expect(load).not.toHaveBeenCalled();
});
