import { expect, test } from 'vitest';
import type { ApiSilence } from '../../../agent/api/http/notify/silences-schemas.ts';
import { findSilence } from '../../../agent/ui/data/silence-match.ts';
import type { ListedCheck } from '../../../proto/schema/lists.ts';

test('a silence applies to what it names, and only while it is active', () => {
  const patterns = { Node: '', Service: '', Check: '', Tag: '', Labels: {} };
  const silence = { ...patterns, Reason: 'known', ActiveUntil: '2026-12-21T03:12:00.000Z' } as ApiSilence;
  const check = { ID: 'http', Name: 'http check', ServiceID: 'shop-1', ServiceName: 'shop' } as ListedCheck;
  const reason = (fields: Partial<ApiSilence>) =>
    findSilence([{ ...silence, ...fields }], { node: 'web-1', check })?.Reason;
  expect(reason({ Node: 'WEB-*' })).toBe('known');
  expect(reason({ Service: 'shop', Check: 'http' })).toBe('known');
  expect(reason({ Service: 'other' })).toBeUndefined();
  expect(reason({ Node: 'web-1', ActiveUntil: '' })).toBeUndefined();
});
