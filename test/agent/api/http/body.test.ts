import { expect, test } from 'vitest';
import { parseJsonBody } from '../../../../agent/api/http/body.ts';
import { ApiRequest } from '../../../../agent/api/http/request.ts';

function call(body: unknown): ApiRequest {
  const text = JSON.stringify(body);
  return new ApiRequest({
    param: '',
    query: new URLSearchParams(),
    headers: {},
    body: Buffer.from(text),
    makeSignal: () => new AbortController().signal,
  });
}

test('a request can register at most 2,000 checks or tags', () => {
  const checks = Array.from({ length: 2_000 }, (_, index) => ({ CheckID: `${index}`, TTL: '1m' }));
  expect(parseJsonBody(call({ Checks: checks })).Checks).toHaveLength(2_000);
  expect(() => parseJsonBody(call({ Checks: [...checks, {}] }))).toThrow(
    'Request decode failed: "Checks" has 2001 items, the maximum is 2000',
  );
});
