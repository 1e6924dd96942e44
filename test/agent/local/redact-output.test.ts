import { afterEach, expect, test } from 'vitest';
import { redactCheckOutput } from '../../../agent/local/redact-output.ts';
import { hostLookup } from '../../../checks/host/dns/lookup.ts';
import { hostHttp } from '../../../checks/host/network/http.ts';
import { truncateOutput } from '../../../checks/output-buffer.ts';
import {
  type CheckType,
  type CheckTypes,
  critical,
  type RunContext,
} from '../../../checks/types/check-type.ts';
import { httpCheck } from '../../../checks/types/http.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { parseAppliedDefinition } from '../../../proto/schema/definitions/applied.ts';
import type { CheckSpec } from '../../../proto/schema/definitions.ts';
import { closeServers, httpServer } from '../../checks/host/servers.ts';

test('each run uses the current secrets', async () => {
  const kinds: CheckTypes = {
    classOf: () => 'network',
    load: async () => ({ run: async () => critical('answer: geheim, neues') }),
  };
  let secrets = ['geheim'];
  const kind = await redactCheckOutput(kinds, () => secrets).load('http');
  const run = async () => (await kind.run({} as CheckSpec, {} as RunContext)).output;
  expect(await run()).toBe('answer: (hidden), neues');
  secrets = ['neues'];
  expect(await run()).toBe('answer: geheim, (hidden)');
});

afterEach(closeServers);

async function outputOf(
  type: CheckType<never>,
  spec: object,
  secrets: () => string[] = () => [],
): Promise<string> {
  const types: CheckTypes = { classOf: () => 'network', load: async () => type as CheckType<CheckSpec> };
  const context = {
    checkId: 'web',
    timeoutMs: 60_000,
    outputBytesMax: 100,
    signal: new AbortController().signal,
  };
  return (await (await redactCheckOutput(types, secrets).load('http')).run(spec as CheckSpec, context))
    .output;
}

test('a secret that a reload removes during a run is still hidden', async () => {
  let secrets = ['old-secret'];
  const run = async () => {
    secrets = ['new-secret'];
    return critical('old-secret new-secret');
  };
  expect(await outputOf({ run }, {}, () => secrets)).toBe('(hidden) (hidden)');
});

test('the credentials of a script are hidden, also where its output was truncated', async () => {
  const run = async () =>
    critical(truncateOutput(`shop opensesame swordfish ${'x'.repeat(99)} swordfish was refused, db`, 44));
  const spec = { args: ['check', '--token', 'opensesame'], env: { PGPASSWORD: 'swordfish', PGUSER: 'shop' } };
  expect(await outputOf({ run }, spec)).toMatch(
    /^shop \(hidden\) \(hidden\)\n.*\n\(hidden\) was refused, db$/,
  );
});

test('a password that a script has read by itself is hidden in its trace', async () => {
  const run = async () => critical('+ mysql --password=swordfish shop\nswordfish was refused');
  expect(await outputOf({ run }, { args: ['check'] })).toBe(
    '+ mysql --password=(hidden) shop\n(hidden) was refused',
  );
});

test('the credentials of an HTTP check are hidden, also at the end of a truncated body', async () => {
  const port = await httpServer(({ headers }, response) =>
    response
      .writeHead(401)
      .end(`${headers.authorization} ${headers['x-team']}`.padEnd(93) + headers['x-api-key']),
  );
  const url = `http://ann:swordfish@127.0.0.1:${port}/health?full=true&token=letmein`;
  const headers = Object.entries({ 'X-Api-Key': 'opensesame', 'X-Team': 'shop' });
  const output = await outputOf(httpCheck(hostHttp(hostLookup()), hostClock()), {
    method: 'GET',
    url,
    headers,
    body: '',
    assertion: null,
  });
  expect(output.replace(/ +/g, ' ')).toBe(
    `HTTP GET http://(hidden)@127.0.0.1:${port}/health?full=true&token=(hidden): 401 Unauthorized Output: Basic (hidden) shop (hidden)`,
  );
});

/** Returns the output for a server that repeats the request. */
async function echoed(status: number, path: string, more: object = {}, secrets: string[] = []) {
  const port = await httpServer(({ url, headers }, response) =>
    response.writeHead(status).end(`${url} ${headers['x-tenant'] ?? ''} postgres`),
  );
  const spec = {
    method: 'GET',
    url: `http://127.0.0.1:${port}${path}`,
    headers: [],
    body: '',
    assertion: null,
  };
  const output = await outputOf(
    httpCheck(hostHttp(hostLookup()), hostClock()),
    { ...spec, ...more },
    () => secrets,
  );
  return output.replace(/HTTP \w+ http:\/\/[\d.:]+/, '');
}

test('a token in a URL or a header is hidden in an answer that repeats it, but words are not', async () => {
  expect(
    await echoed(503, '/bot123456:AbCd/orders?k=postgres', { headers: [['X-Tenant', 'Zx9Qw8Er7']] }),
  ).toBe(
    '/(hidden)/orders?k=postgres: 503 Service Unavailable Output: /(hidden)/orders?k=postgres (hidden) postgres',
  );
});

const key = { headers: [['X-Api-Key', 'abc']] };
const asserting = (assert: object, more: object = {}) => {
  const parsed = parseAppliedDefinition('fleet_checks', {
    id: 'a',
    http: 'http://a/',
    interval: '1m',
    assert,
  });
  return {
    ...key,
    assertion: { ...Object(parsed.ok && parsed.definition.definition.spec).assertion, ...more },
  };
};

test.each([
  ['no credentials', 200, '/orders?page=2', { headers: [['X-Tenant', 'shop']] }, true],
  ['a header', 200, '/', key, false],
  ['a query', 200, '/?pin=12', {}, false],
  ['a token in its path', 200, '/Zx9Qw8Er7', {}, false],
  ['a password in its body', 200, '/', { method: 'POST', body: '{"password":"word"}' }, false],
  ['a word from a file', 200, '/', { headers: [['X-Tenant', 'acme']] }, false],
  ['credentials and a slow answer', 200, '/', asserting({ status: 200 }, { warningMs: 0 }), false],
  ['credentials and a wrong answer', 200, '/', asserting({ body: 'mysql' }), true],
  ['credentials and an error', 500, '/', key, true],
])('a check with %s and status %i', async (_, status, path, more, keepsBody) => {
  expect((await echoed(status, path, more, ['acme'])).includes('postgres')).toBe(keepsBody);
});

test('the part of a password that is taken for the host is hidden', async () => {
  const url = 'https://ann:p@ssword/1@shop/';
  const run = async () => critical(`Get "${url}": lookup ssword: no such host`);
  expect(await outputOf({ run }, { url, headers: [], body: '' })).toBe(
    'Get "https://ann:***@shop/": lookup (hidden): no such host',
  );
});
