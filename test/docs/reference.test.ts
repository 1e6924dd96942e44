/**
 * The files of docs/reference/ and the JSON Schemas of examples/ are generated from the code. `npm run docs`
 * writes them again.
 */

import { expect, test } from 'vitest';
import { schemaOf } from '../../agent/cli/commands/schema.ts';
import { skipWithoutLinux } from '../linux.ts';
import { checksPage, configurationPage } from './reference/configuration.ts';
import { errorsPage } from './reference/errors.ts';
import { eventsPage } from './reference/events.ts';
import { httpApiPage } from './reference/http-api.ts';
import { metricsPage } from './reference/metrics.ts';

const json = (value: object) => `${JSON.stringify(value, null, 2)}\n`;

test.for<[string, () => string | Promise<string>]>([
  ['docs/reference/configuration.md', configurationPage],
  ['docs/reference/checks.md', checksPage],
  ['docs/reference/http-api.md', httpApiPage],
  ['docs/reference/events.md', eventsPage],
  ['docs/reference/errors.md', errorsPage],
  ['docs/reference/metrics.md', metricsPage],
  ['examples/config.schema.json', () => json(schemaOf('config'))],
  ['examples/apply.schema.json', () => json(schemaOf('apply'))],
  ['examples/subscribers/record.schema.json', () => json(schemaOf('record'))],
])('%s matches the code (if not: npm run docs)', async ([path, generate], t) => {
  if (generate === metricsPage) skipWithoutLinux(t);
  await expect(await generate()).toMatchFileSnapshot(`../../${path}`);
});
