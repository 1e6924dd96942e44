import { expect, test } from 'vitest';
import type { ApiSilence } from '../../../agent/api/http/notify/silences-schemas.ts';
import { covers } from '../../../agent/ui/data/silence-match.ts';

const patterns = { Node: '', Service: '', Check: '', Tag: '', Labels: {} };
const check = { Node: 'web-1', ID: 'http', Name: 'http check', ServiceID: 'shop-1', ServiceName: 'shop' };
const service = { ServiceName: 'shop', Tags: ['eu'] };

test.each([
  [{ Node: 'WEB-*' }, check, true],
  [{ Service: 'shop', Check: 'http' }, check, true],
  [{ Service: 'other' }, check, false],
  [{ Service: 'shop' }, service, true],
  [{ Tag: 'eu' }, service, true],
  [{ Service: 'shop', Node: 'web-1' }, service, false],
  [{ Check: '*' }, { Node: 'web-1' }, false],
  [{ Labels: { site: 'bonn' } }, { Node: 'till-1', site: 'bonn' }, true],
])('the silence %j covers %j: %s', (fields, subject, expected) => {
  expect(covers({ ...patterns, ...fields } as ApiSilence, subject)).toBe(expected);
});
