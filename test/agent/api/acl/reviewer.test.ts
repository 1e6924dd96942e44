import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { AgentHarness } from '../../agent-harness.ts';
import { rollcall } from '../../cli/harness.ts';

const tokens = { root: randomUUID(), reviewer: randomUUID(), viewer: randomUUID(), editor: randomUUID() };
const harness = new AgentHarness(afterAll);
const folder = mkdtempSync(join(tmpdir(), 'rollcall-review-'));
afterAll(() => rmSync(folder, { recursive: true }));

type Who = keyof typeof tokens;
const run = (who: Who, ...args: string[]) =>
  rollcall(args, { ROLLCALL_HTTP_ADDR: harness.url, ROLLCALL_HTTP_TOKEN: tokens[who] });

function apply(who: Who, text: string, ...options: string[]) {
  writeFileSync(join(folder, 'all.yaml'), text);
  return run(who, 'apply', join(folder, 'all.yaml'), ...options);
}

const files = (secret: string, interval = '1h', receiver = 'ops') => `
fleet_checks: [{id: api, http: 'http://127.0.0.1:9/', header: {Authorization: [${secret}]}, interval: ${interval}}]
targets: [{name: shop, checks: [{id: up, http: 'http://localhost:9/?key=${secret}', interval: 1h}]}]
cron_jobs: [{name: backup, every: 1h}]
notify: {receivers: [{name: ${receiver}, type: webhook, url: 'http://127.0.0.1:9/${secret}', headers: {X-Key: ${secret}}}]}
status_page: {title: Status}`;

beforeAll(async () => {
  harness.write(`acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${tokens.root}}}
applied_checks: {allow: [programs]}`);
  await harness.start();
  await vi.waitFor(async () => expect((await run('root', 'checks')).out).toContain('web-1'), 60_000);
  for (const role of ['reviewer', 'viewer', 'editor'] as const)
    expect((await run('root', 'acl', 'token', 'create', `--${role}`, '--secret', tokens[role])).error).toBe(
      '',
    );
  expect(await apply('root', files('s3cr3tXYZ'))).toMatchObject({ code: 0 });
});

test('a reviewer exports every kind without secrets, and that export has no differences', async () => {
  const { out } = await run('reviewer', 'export');
  expect(out).toBe((await run('root', 'export')).out);
  expect(out).toMatch(/id: api.*name: shop.*name: backup.*name: ops.*title: Status/s);
  expect(out).not.toContain('s3cr3t');
  expect(await apply('reviewer', out, '--dry-run', '--exit-code', '--prune')).toMatchObject({ code: 0 });
  const changed = await apply(
    'reviewer',
    out.replace('interval: 1h', 'interval: 2h'),
    '--dry-run',
    '--exit-code',
  );
  expect(changed).toMatchObject({ code: 3, out: expect.stringContaining('interval: 1h → 2h') });
});

test.each([
  ['1h', 'ops'],
  ['2h', 'renamed'],
])('a right guess gets the answer of a wrong one (%s, %s)', async (interval, receiver) => {
  const review = (guess: string) =>
    apply(
      'reviewer',
      files(guess, interval, receiver),
      '--dry-run',
      '--exit-code',
      '--prune',
      '--format',
      'json',
    );
  const right = await review('s3cr3tXYZ');
  expect(right).toEqual(await review('wr0ngXYZ1'));
  expect(right).toMatchObject({
    code: 3,
    out: expect.stringContaining('a value that may be a secret was not compared'),
  });
});

test('a reviewer sees each change of a public value, and is told which values were not compared', async () => {
  const text = (limit = 4000, page = 12345, word = '(hidden)', option = '--pin') => `
fleet_checks: [{id: procs, args: [/bin/check, -c, "${limit}", ${word}], interval: 1h, select: {node: web-1}}]
targets: [{name: page, checks: [{id: up, http: 'http://localhost:9/de/${page}', method: POST, body: '{"n":${page}}', interval: 1h}]}]
notify: {receivers: [{name: sms, type: exec, default: false, args: [/bin/echo, ${option}, "${word === 'nginx' ? '8642' : word}", "${limit}"]}]}`;
  expect(await apply('root', text(4000, 12345, 'nginx'))).toMatchObject({ code: 0 });
  const review = async (file: string) => (await apply('reviewer', file, '--dry-run', '--exit-code')).out;
  expect(await apply('reviewer', text(), '--dry-run', '--exit-code')).toMatchObject({
    error: expect.not.stringMatching(/localhost|not compared/),
    out: expect.stringContaining('No differences'),
  });
  expect(await review(text(4000, 99999))).toMatch(/de\/12345 → .*de\/99999.*12345.* → .*99999/s);
  expect(await review(text(9000, 12345, 'nginx'))).toMatch(/procs.*4000.* → .*9000.*sms.*4000.* → .*9000/s);
  expect(await review(text(4000, 12345, 'nginx'))).toBe(`? fleet check procs, not compared: args[3]
? receiver sms, not compared: args[2]
Dry run: the hidden values may differ. All others are as stored.
`);
  expect(await review(text(4000, 12345, 'guess', '-w'))).not.toContain('8642');
});

test('a reviewer changes and runs nothing, and each refusal names the right that is needed', async () => {
  const text = files('other1XYZ', '2h');
  for (const options of [[], ['--test'], ['--for-page']])
    expect(await apply('reviewer', text, ...options)).toMatchObject({
      code: 1,
      error: expect.stringContaining('lacks permission'),
    });
  expect((await run('reviewer', 'export', '--with-secrets')).error).toContain('operator:write');
  expect((await run('reviewer', 'remove', 'check', 'api')).code).toBe(1);
  expect((await apply('viewer', text, '--dry-run')).error).toContain('--reviewer');
  expect((await apply('viewer', text)).error).toContain('operator:write');
  const exported = await run('editor', 'export');
  expect(exported.out).not.toContain('fleet_checks');
  expect(exported.error).toContain('leaves out fleet_checks, notify and status_page');
});

test('the event has the old and new values, without secrets, only for who may read the definitions', async () => {
  await apply('root', files('n3wS3cretXYZ', '2h'));
  const eventFor = async (who: Who, ...more: string[]) =>
    (await run(who, 'events', '--kind', 'definitions.applied', '--format', 'json', ...more)).out;
  for (const more of [[], ['--after', '0']]) {
    const shown = await eventFor('reviewer', ...more);
    expect(JSON.parse(shown.trim().split('\n').at(-1)!).Evidence.Changes).toContainEqual(
      expect.objectContaining({
        Name: 'api',
        Before: expect.objectContaining({ interval: '1h' }),
        After: expect.objectContaining({ interval: '2h' }),
      }),
    );
    expect(shown).not.toContain('XYZ');
    expect(await eventFor('viewer', ...more)).toMatch(/^(?!.*Changes).*definitions\.applied/s);
  }
});

test('a reviewer can rename one of several receivers without `default`, but cannot add one', async () => {
  const text = (...names: string[]) =>
    `notify: {receivers: [${names.map((name, at) => `{name: ${name}, type: webhook, url: 'http://127.0.0.1:9/s3cr3t${at}'}`)}]}`;
  expect(await apply('root', text('a, default: true', 'b, default: true'), '--prune')).toMatchObject({
    code: 0,
  });
  expect(await apply('root', text('a', 'b'), '--prune')).toMatchObject({ code: 0 });
  const review = (...names: string[]) => apply('reviewer', text(...names), '--dry-run', '--prune');
  const renamed = await review('a', 'c');
  expect(renamed.code).toBe(0);
  expect(renamed.out + renamed.error).toContain('assumes that "c" is a renamed receiver');
  expect(await review('a', 'b', 'c')).toMatchObject({
    code: 1,
    error: expect.stringContaining('it is unclear which problems'),
  });
});
