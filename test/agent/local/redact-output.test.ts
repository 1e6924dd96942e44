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

test('the credentials of an HTTP check are hidden, also at the end of a truncated body', async () => {
  const port = await httpServer(({ headers }, response) =>
    response.end(`${headers.authorization} ${headers['x-team']}`.padEnd(93) + headers['x-api-key']),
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
    `HTTP GET http://(hidden)@127.0.0.1:${port}/health?full=true&token=(hidden): 200 OK Output: Basic (hidden) shop (hidden)`,
  );
});

test('a token in a URL, a header or a body is hidden in an answer that repeats it', async () => {
  const port = await httpServer(({ url, headers }, response) =>
    response.end(`${url} ${headers['x-tenant']} orders`),
  );
  const output = await outputOf(httpCheck(hostHttp(hostLookup()), hostClock()), {
    method: 'GET',
    url: `http://127.0.0.1:${port}/bot12:AbCd/orders?k=fish`,
    headers: [['X-Tenant', 'opensesame']],
    body: '',
    assertion: null,
  });
  expect(output).toBe(
    `HTTP GET http://127.0.0.1:${port}/(hidden)/(hidden)?k=(hidden): 200 OK Output: /(hidden)(hidden)?k(hidden) (hidden) orders`,
  );
});

test('the part of a password that is taken for the host is hidden', async () => {
  const url = 'https://ann:p@ssword/1@shop/';
  const run = async () => critical(`Get "${url}": lookup ssword: no such host`);
  expect(await outputOf({ run }, { url, headers: [], body: '' })).toBe(
    'Get "https://ann:***@shop/": lookup (hidden): no such host',
  );
});
