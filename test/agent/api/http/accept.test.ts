import type { IncomingMessage } from 'node:http';
import { expect, test } from 'vitest';
import { acceptsGzip, namesType } from '../../../../agent/api/http/accept.ts';

test.each([
  ['br, GZIP;q=0.5', true],
  ['*', true],
  ['gzip;q=0, identity', false],
  [undefined, false],
])('Accept-Encoding: %s allows gzip: %s', (header, isAllowed) => {
  expect(acceptsGzip({ headers: { 'accept-encoding': header } } as IncomingMessage)).toBe(isAllowed);
});

test.each([
  ['text/html,application/xml;q=0.9,*/*;q=0.8', true],
  ['text/html;q=0', false],
  ['*/*', false],
  ['', false],
])('Accept: %s names HTML: %s', (header, isNamed) => {
  expect(namesType(header, 'text/html')).toBe(isNamed);
});
