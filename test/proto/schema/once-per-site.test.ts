import { expect, test } from 'vitest';
import { parseCheckDefinition } from '../../../proto/schema/definitions.ts';

test.each([
  { ttl: '1m' },
  { alias_service: 'web' },
  { tcp: 'db:5432', cron: '0 3 * * *' },
  { tcp: 'db:5432', interval: '10s', service_id: 'web' },
])('once_per_site is refused with %j', (keys) => {
  expect(parseCheckDefinition({ name: 'db', once_per_site: true, ...keys })).toMatchObject({
    errors: [{ path: ['once_per_site'] }],
  });
});
