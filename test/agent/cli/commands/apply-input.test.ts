import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ask, fakeAgent, rollcall } from '../harness.ts';

const job = (name: string) => `cron_jobs:\n  - name: ${name}\n    every: 1d\n`;
const result = { Changes: [], Warnings: [], Unchanged: 1, Rerouted: { Count: 0, Problems: [] } };

function apply(input: string | Buffer, words: string[], isTTY = false) {
  const stream = Object.assign(Readable.from([Buffer.from(input)]), { isTTY });
  const stdin = vi.spyOn(process, 'stdin', 'get').mockReturnValue(stream as typeof process.stdin);
  onTestFinished(() => stdin.mockRestore());
  return ask({ 'PUT /v1/apply': { body: result } }, ['apply', '--by', 'ann', ...words]);
}

function fileWith(text: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'rollcall-apply-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'jobs.yaml'), text);
  return join(folder, 'jobs.yaml');
}

test.each([job('piped'), '{"cron_jobs": [{"name": "piped", "every": "1d"}]}'])(
  'standard input is applied together with files: %j',
  async (input) => {
    const { code, error, requests } = await apply(input, [
      fileWith(job('stored')),
      '-',
      '--dry-run',
      '--prune',
    ]);
    expect({ code, error }).toEqual({ code: 0, error: '' });
    expect(JSON.parse(requests[0]!.body).cron_jobs).toMatchObject([{ name: 'stored' }, { name: 'piped' }]);
    expect([...requests[0]!.query.keys()]).toEqual(['dry-run', 'prune', 'by']);
  },
);

test.each([
  ['a wrong key', `${job('piped')}    graze: 1h\n`, /standard input:4:5: .*graze/],
  ['empty input', '', /standard input: .*is empty.*add -i/],
  ['only a comment', '# nothing\n', /standard input: .*is empty/],
  ['bytes that are no text', Buffer.from([0xff]), /standard input: .*is not UTF-8/],
  ['too much input', Buffer.alloc(16 * 1024 * 1024 + 1), /standard input: .*is larger than 16 MiB/],
])('nothing is applied after %s, not even the other file', async (_, input, message) => {
  const outcome = await apply(input, ['-', fileWith(job('stored'))]);
  expect(outcome).toMatchObject({ code: 1, error: expect.stringMatching(message), requests: [] });
});

test('a terminal is not read', async () => {
  expect(await apply('', ['-'], true)).toMatchObject({
    code: 2,
    error: expect.stringContaining('is a terminal'),
  });
});

test('standard input is not read twice', async () => {
  expect(await apply(job('piped'), ['-', '-'])).toMatchObject({
    code: 2,
    error: expect.stringContaining('only once'),
  });
});

test.each([
  ['ann', 'Operator token of nas', 'ann'],
  ['nobody', 'Operator token of nas', 'Operator token of nas'],
  ['rollcall', '', 'somebody'],
  ['nobody', undefined, 'somebody'],
])('the user %s with the token %j is recorded as %s', async (USER, Description, author) => {
  const agent = await fakeAgent(({ path }) => {
    if (path === '/v1/apply') return { body: result };
    return Description === undefined ? { status: 403 } : { body: { Description } };
  });
  await rollcall(['apply', fileWith(job('stored')), '--http-addr', agent.address], { USER });
  expect(agent.requests.at(-1)!.query.get('by')).toBe(author);
});
