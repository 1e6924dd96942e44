import { expect, test } from 'vitest';
import { z } from 'zod';
import { json } from '../../../agent/http/response.ts';
import { defineRoutes } from '../../../agent/http/route.ts';

const operations = { 'GET /count': { summary: 'Counts.', answer: z.object({ Count: z.int() }) } };
const schemas = async () => ({ operations });
const route = { access: 'anyone', handler: () => json({ Count: 1 }) } as const;

// `npm run check` fails if one of these compiles.
// @ts-expect-error: a description without a route
defineRoutes(schemas, {});
// @ts-expect-error: a route without a description
defineRoutes(schemas, { 'GET /count': route, 'GET /other': route });
// @ts-expect-error: a response that does not fit its schema
defineRoutes(schemas, { 'GET /count': { access: 'anyone', handler: () => json({ Count: '1' }) } });
// @ts-expect-error: a route without an access rule
defineRoutes(schemas, { 'GET /count': { handler: route.handler } });

test('the schemas of a route are not loaded before its description is needed', async () => {
  let loads = 0;
  const load = () => {
    loads += 1;
    return schemas();
  };
  const routes = defineRoutes(load, { 'GET /count': route });
  expect(loads).toBe(0);
  expect(await routes['GET /count'].describe()).toBe(operations['GET /count']);
});
