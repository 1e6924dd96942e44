import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { run } from '../../../../agent/cli/program.ts';
import { AgentHarness } from '../../agent-harness.ts';
import { ask, fakeAgent, rollcall, Terminal } from '../harness.ts';

const agent = new AgentHarness(afterAll);
beforeAll(() => agent.startForSessions());

const flagsMax = '18446744073709551615';
const kv = (...words: string[]) => rollcall(['kv', ...words, '--http-addr', agent.url]);
const out = async (...words: string[]) => (await kv(...words)).out;
const entriesOf = (count: number) =>
  Array.from({ length: count }, (_, at) => ({ key: `k${1000 + at}`, value: '' }));

test('kv get prints a value, the values with a prefix, or their names', async () => {
  expect(await out('put', '/app/a b?', 'one')).toBe('Wrote app/a b?.\n');
  await kv('put', '--base64', '--flags', flagsMax, 'app/db/url', 'dHdv');
  expect(await out('get', 'app/a b?')).toBe('one\n');
  expect(await out('get', '--recurse', '--base64', 'app')).toBe('app/a b?:b25l\napp/db/url:dHdv\n');
  expect(await out('get', '--keys', 'app/')).toBe('app/a b?\napp/db/\n');
  expect(await out('get', '--keys', '--separator', '', 'app/')).toBe('app/a b?\napp/db/url\n');
  expect(await out('get', '--detailed', 'app/db/url')).toMatch(
    /^Flags +18446744073709551615\n.*^Session +-\nValue +two\n$/ms,
  );
  expect(await out('get', '--format', 'json', 'app/db/url')).toContain(`"Flags": ${flagsMax},`);
  expect(await out('delete', 'app')).toMatch(/^There is no key app\./);
  expect(await out('delete', '--recurse', 'app/')).toBe('Deleted all keys that begin with app/.\n');
  expect(await kv('get', 'app/a b?')).toEqual({
    code: 1,
    out: '',
    error: 'rollcall: there is no key app/a b?\n',
  });
});

test('kv get prints exact bytes into a pipe, and no control characters on a terminal', async () => {
  const [file, bytes] = [join(agent.folder, 'value'), Buffer.from([0xff, 0x1b, 0x0a, 0x41])];
  writeFileSync(file, bytes);
  await kv('put', 'binary', `@${file}`);
  const argv = ['kv', 'get', 'binary', '--http-addr', agent.url];
  const printed: unknown[] = [];
  await run(argv, Object.assign(new Terminal(), { print: async (text: unknown) => void printed.push(text) }));
  expect(printed).toEqual([Buffer.from([...bytes, 0x0a])]);
  const terminal = await rollcall(argv, {}, undefined, { columns: 80, rows: 24, colors: false });
  expect(terminal.out).toBe('\ufffd\\u001b\nA\n');
});

test('a write whose condition does not hold fails with the reason', async () => {
  const failure = async (...words: string[]) => {
    const { code, error } = await kv(...words);
    return `${code} ${error.trim()}`.trim();
  };
  const { ID } = (await agent.request('PUT', '/v1/session/create')).json<{ ID: string }>();
  expect(await failure('put', '--cas', '--modify-index', '0', 'c')).toBe('0');
  expect(await failure('put', '--cas', '--modify-index', '0', 'c')).toBe(
    '1 rollcall: c was not written: it exists',
  );
  expect(await failure('delete', '--cas', '--modify-index', '1', 'c')).toBe(
    '1 rollcall: c was not deleted: its ModifyIndex is not 1',
  );
  expect(await failure('put', '--release', '--session', ID, 'c')).toBe(
    '1 rollcall: c is not held by this session',
  );
  expect(await out('put', '--acquire', '--session', ID, 'c')).toBe('Acquired c.\n');
  expect(await out('put', '--release', '--session', ID, 'c')).toBe('Released c.\n');
});

test.each([
  [['get'], 'name a key'],
  [['put', 'a', '--cas'], '--cas and --modify-index need each other'],
  [['put', 'a', '--acquire'], 'need --session'],
  [['put', 'a', '--flags', '18446744073709551616'], 'unsigned 64-bit'],
  [['put', 'a', '--base64', 'a!'], 'not base64'],
  [['delete', '--recurse', ''], 'must not be empty'],
  [['delete', '--recurse', '.'], 'a key must not have'],
  [['put', 'a//b'], 'a key must not have'],
])('kv %j is wrong usage', async (words, message) => {
  const result = await ask({}, ['kv', ...words]);
  expect(result).toMatchObject({ code: 2, error: expect.stringContaining(message), requests: [] });
});

test('import and export keep flags and bytes, of many keys and of the largest values', async () => {
  const large = [512, 300, 200, 200].map((kib, at) => ({
    key: `l${at}`,
    value: Buffer.alloc(kib * 1024, 0xfe).toString('base64'),
  }));
  const file = (prefix: string) =>
    JSON.stringify(
      [...entriesOf(70), ...large].map(({ key, value }) => ({ key: prefix + key, flags: 1, value })),
      null,
      '\t',
    ).replaceAll('"flags": 1', `"flags": ${flagsMax}`);
  expect(await out('import', '--prefix', 'copy', file(''))).toBe('Imported 74 keys.\n');
  expect((await out('export', 'copy/')) === `${file('copy/')}\n`).toBe(true);
});

test.each([
  [{ key: '', value: '' }, 'entry 71: "key" must be'],
  [{ key: 'a' }, 'entry 71 (a): "value" must be base64'],
  [{ key: 'a', value: 'plain text' }, '"value" must be base64'],
  [{ key: 'a', value: '', flags: -1 }, '"flags" must be'],
  [{ key: 'a', value: 'AAAA'.repeat(174_763) }, 'the value has 524289 bytes'],
])('import writes nothing if the last entry is invalid (%#)', async (entry, message) => {
  const result = await ask({}, ['kv', 'import', JSON.stringify([...entriesOf(70), entry])]);
  expect(result).toMatchObject({ code: 1, error: expect.stringContaining(message), requests: [] });
});

test.each([
  [507, ''],
  [500, ' The next 6 may have been written.'],
])('import says how far it got before status %i', async (status, rest) => {
  const { address } = await fakeAgent(({ body }) =>
    body.includes('k1000') ? { body: {} } : { status, body: 'no' },
  );
  const { code, error } = await rollcall([
    'kv',
    'import',
    JSON.stringify(entriesOf(70)),
    '--http-addr',
    address,
  ]);
  expect(code).toBe(1);
  expect(error).toBe(
    `rollcall: no\nImported 64 of 70 keys, those before k1064.${rest} The import can be repeated.\n`,
  );
});

test('kv export and lists of keys warn when the token may not read all keys', async () => {
  const headers = { 'X-Consul-Results-Filtered-By-ACLs': 'true' };
  const { address } = await fakeAgent(() => ({ status: 404, headers }));
  for (const words of [['export'], ['get', '--recurse'], ['get', '--keys']]) {
    expect(await rollcall(['kv', ...words, '--http-addr', address])).toMatchObject({
      code: 0,
      error: "rollcall: the output is incomplete: the token lacks 'key:read' for some keys\n",
    });
    expect((await kv(...words)).error).toBe('');
  }
});
