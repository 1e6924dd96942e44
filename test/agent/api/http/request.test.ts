import { expect, test } from 'vitest';
import { ApiRequest, waitMsDefault, waitMsMax } from '../../../../agent/api/http/request.ts';
import { ExpectedError } from '../../../../proto/errors.ts';

function call(query: string, param = ''): ApiRequest {
  return new ApiRequest({
    param,
    query: new URLSearchParams(query),
    headers: { 'x-many': ['a', 'b'] as never },
    body: Buffer.alloc(0),
    makeSignal: () => AbortSignal.abort(),
  });
}

function words(run: () => unknown): string {
  try {
    run();
    return '';
  } catch (error) {
    return error instanceof ExpectedError ? `${error.status} ${error.message}` : `a bug: ${error}`;
  }
}

test('a flag of Consul is set if it is present, whatever its value', () => {
  for (const query of ['pretty', 'pretty=', 'pretty=0', 'a=b&pretty=false']) {
    expect(call(query).has('pretty')).toBe(true);
  }
  expect(call('prettyprint').has('pretty')).toBe(false);
});

test('a flag of rollcall follows its value, and an unclear value is refused', () => {
  const flag = (query: string) => call(query).flag('hosts');
  for (const query of ['hosts', 'hosts=', 'hosts=1', 'hosts=true&hosts=true']) expect(flag(query)).toBe(true);
  for (const query of ['', 'hosts=0', 'hosts=False']) expect(flag(query)).toBe(false);
  expect(words(() => flag('hosts=no'))).toBe('400 Invalid hosts: it must be true or false');
  expect(words(() => flag('hosts&hosts=0'))).toBe('400 Invalid hosts: it is given with different values');
  expect(words(() => call('limit=1&limit=2').count('limit', 0))).toMatch(/^400 Invalid limit/);
});

test('booleans are parsed like in Consul', () => {
  const value = (text: string) => call(`enable=${text}`).boolean('enable', (bad) => `bad ${bad}`);
  expect(['1', 't', 'T', 'TRUE', 'true', 'True'].map(value)).toEqual(Array(6).fill(true));
  expect(['0', 'f', 'F', 'FALSE', 'false', 'False'].map(value)).toEqual(Array(6).fill(false));
  expect(value('')).toBeUndefined();
  expect(words(() => value('yes'))).toBe('400 bad yes');
  expect(words(() => value('tRUE'))).toBe('400 bad tRUE');
});

test('wait is a duration with a unit, of at most 10 minutes; 0s is the default', () => {
  expect(call('').waitMs()).toBe(waitMsDefault);
  expect(call('wait=0s').waitMs()).toBe(waitMsDefault);
  expect(call('wait=120000ms').waitMs()).toBe(120_000);
  expect(call('wait=1h').waitMs()).toBe(waitMsMax);
  for (const bad of ['10', 'abc', '-1s'])
    expect(words(() => call(`wait=${bad}`).waitMs())).toBe('400 Invalid wait time');
});

test('a missing path parameter throws the error of the route', () => {
  expect(call('', 'web').required('Missing service name')).toBe('web');
  expect(words(() => call('').required('Missing service name'))).toBe('400 Missing service name');
  expect(words(() => call('').required('CheckID missing', 500))).toBe('500 CheckID missing');
});

test('repeated parameters and headers', () => {
  expect(call('tag=a&tag=b').all('tag')).toEqual(['a', 'b']);
  expect(call('').header('x-many')).toBe('a, b');
  expect(call('').header('x-none')).toBe('');
  expect(call('').signal.aborted).toBe(true);
});
