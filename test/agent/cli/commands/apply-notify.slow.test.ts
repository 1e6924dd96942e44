/**
 * `rollcall apply` with `notify`, against one real agent that also has receivers in its file. The tests run
 * in order.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { parse } from 'yaml';
import { resolveOnThisHost } from '../../../../agent/local/applied/resolve-check.ts';
import { serveForFile } from '../../../http/serve.ts';
import { AgentHarness } from '../../agent-harness.ts';
import { rollcall } from '../harness.ts';

const harness = new AgentHarness(afterAll);
const { url: siteUrl, paths } = await serveForFile(({ url, body }) =>
  url === '/echo'
    ? { status: 400, body }
    : { status: url.includes('wrong') ? 404 : 200, body: `this is ${url}` },
);

/** Returns all that the command has printed, which must contain no secret. */
async function run(...argv: string[]): Promise<string> {
  const { out, error } = await rollcall([...argv, '--http-addr', harness.url]);
  expect(out + error).not.toContain('SECRET');
  return out + error;
}

function apply(text: string, ...flags: string[]) {
  const file = join(harness.folder, 'applied.yml');
  writeFileSync(file, text);
  return run('apply', file, ...flags);
}

const rules = (name: string, url: string) =>
  `notify: {receivers: [{name: ${name}, type: webhook, url: "${url}"}]}`;

beforeAll(async () => {
  harness.write(`
applied_checks: {allow: [file, programs, key_files]}
checks: [{id: gone, file_age: /nonexistent, critical: 1h, interval: 1s, start_period: 0s}]
${rules('old', `${siteUrl}/old`)}`);
  await harness.start();
  await vi.waitFor(async () => expect(await run('problems')).toContain('/gone'), { timeout: 60_000 });
});

test('the dry run names the problems and the ignored file, and the applied rules win', async () => {
  const text = `${rules('ops', `${siteUrl}/SECRET-1`)}\ncron_jobs: [{name: job, every: 1h}]`;
  const dryRun = await apply(text, '--dry-run');
  expect(dryRun).toMatch(
    /\+ receiver ops\nOpen problems that would go to other receivers:\n +\S+\/gone: old → ops\n/,
  );
  expect(dryRun).toMatch(/warning: on \S+, `notify` in \/\S+ is ignored/);
  expect(await run('export')).toMatch(/cron_jobs: \[\]\nnote: this output leaves out the block `notify` /);
  expect(await apply(text)).toMatch(/nothing was applied: .*the receiver old gets nothing.*--prune/);
  await apply(text, '--prune');
  await expect.poll(paths).toContain('/SECRET-1');
  expect(await run('events', '--kind', 'definitions.applied')).toContain('receiver ops');
  expect(await run('reload')).toContain('notify: is ignored');
});

test('an export can be applied, and prune removes no kind of definitions by accident', async () => {
  const exported = await run('export');
  expect(await apply(exported, '--prune')).toContain('No differences (2 unchanged)');
  expect(await apply('cron_jobs: [{name: job, every: 1h}]', '--prune')).toContain(
    'keeps the applied receivers',
  );
  expect(await apply(rules('ops', '(hidden)'), '--prune')).toContain('No differences');
  expect(await run('export')).toBe(exported);
});

test('errors name the line and no secret', async () => {
  expect(await apply('notify:\n  routes: [{receiver: opps}]')).toMatch(
    /applied.yml:2:23: .*did you mean "ops"/,
  );
  expect(await apply(rules('ops', 'example.com/SECRET'))).toMatch(/applied.yml:1:.* must be a URL/);
  expect(await apply('notify: {heartbeat: {url: "https://example.com/SECRET}')).toContain('applied.yml:1:');
  expect(await apply(rules('ops', `${siteUrl}/SECRET-wrong`))).toContain('url: (hidden) → (hidden, changed)');
  expect(await run('notify', 'test', 'ops')).toMatch(/did not accept .*404/);
});

test('a further receiver must say whether it gets everything', async () => {
  const more = rules('more', siteUrl);
  expect(await apply(more)).toMatch(/applied.yml:1:.*"more" should get.*default: true.*default: false/);
  expect(await apply(more.replace('type:', 'default: true, type:'))).toContain('+ receiver more');
});

test('a receiver reads and connects only as far as the server allows', async () => {
  const file = join(harness.folder, 'url');
  expect(await apply(rules('more', `\${file:${file}}`))).toContain('cannot be read');
  writeFileSync(file, `${siteUrl}/SECRET-2\n`);
  expect(await run('notify', 'test', 'more')).toContain('more (webhook) accepted');
  expect(await apply(rules('more', `${siteUrl}/\${env:HOME}`))).toContain('allow: [env]');
  expect(await run('notify', 'test', 'more')).toMatch(/did not accept .*allow: \[env\]/);
  expect(await apply(rules('more', 'http://169.254.169.254/'), '--dry-run')).toContain('allow: [link_local]');
  await apply(rules('more', harness.url.replace('127.0.0.1', 'localhost')));
  expect(await run('notify', 'test', 'more')).toMatch(/did not accept .*allow: \[agent_api\]/);
});

test.each(['{token: SECRET-3}', '"a=b&token=SECRET-4", headers: {Content-Type: text/plain}'])(
  'an answer that repeats the body %s shows no secret',
  async (body) => {
    await apply(`notify: {receivers: [{name: more, type: webhook, url: "${siteUrl}/echo", body: ${body}}]}`);
    expect(await run('notify', 'test', 'more')).toMatch(/400.*token.*\(hidden\)/);
  },
);

test.each([
  ['env:toString', 'is not set'],
  ['file:/dev/null', 'not a regular file'],
])('the reference %s has no value', async (reference, reason) => {
  expect(await resolveOnThisHost({ token: `\${${reference}}` })).toEqual({
    reason: expect.stringContaining(reason),
  });
});

test.each([
  ['type: exec, args: [nosuch]', 'its program nosuch does not exist'],
  ['type: exec, args: [/etc/passwd]', 'its program /etc/passwd cannot be run'],
  ['type: exec, args: [sh, /nosuch.sh]', 'its script does not exist'],
  ['type: webhook, url: "https://example.com", tls_ca_file: /etc', 'its tls_ca_file is a directory'],
])('the dry run warns about the receiver {%s}', async (keys, reason) => {
  expect(await apply(`notify: {receivers: [{name: more, ${keys}}]}`, '--dry-run')).toContain(reason);
});

test.each(['[node, /opt/page]', '[python3, /etc]'])(
  'the receiver with the args %s may work, and is not refused',
  async (args) => {
    const output = await apply(`notify: {receivers: [{name: more, type: exec, args: ${args}}]}`, '--dry-run');
    expect(output).toContain('receiver more');
    expect(output).not.toContain('its script');
  },
);

test('a receiver is unreachable until its program is installed', async () => {
  const program = join(harness.folder, 'page');
  await apply(`notify: {receivers: [{name: more, type: exec, args: [${program}]}]}`);
  await expect.poll(() => run('notify', 'status')).toMatch(/page does not exist.*^more +NO/ms);
  expect(await run('doctor')).toContain('page does not exist');
  writeFileSync(program, '#!/bin/sh\n', { mode: 0o755 });
  await expect.poll(() => run('notify', 'status')).toMatch(/^more +yes/m);
});

test('the dry run names what the routes leave without a receiver', async () => {
  const route = '{receiver: [ops, more], match: {labels: {team: db}}}';
  expect(await apply(`notify: {routes: [${route}, {receiver: nobody}]}`, '--dry-run')).toMatch(
    /change, a failure of job reaches nobody\n/,
  );
});

test('a change that takes everything from a receiver or a cron job needs --prune', async () => {
  expect(await apply('notify: {routes: [{receiver: ops}]}')).toMatch(
    /nothing was applied: after this change, the receiver more gets nothing\. .*rollcall export/,
  );
  const job = (receivers: string) => `cron_jobs: [{name: job, every: 1h, receivers: ${receivers}}]`;
  expect(await apply(job('[mor]'))).toMatch(/applied.yml:1:.*no receiver "mor": did you mean "more"/);
  const routes = 'notify: {routes: [{receiver: ops, match: {kind: node}}, {receiver: nobody}]}';
  expect(await apply(`${job('[more]')}\n${routes}`)).toContain('Applied');
  expect(await run('notify', 'explain', 'job/run')).toMatch(/^critical +more +receivers /m);
  expect(await apply(rules('ops', '(hidden)'), '--prune')).toContain(
    '"job" in an applied file names the receiver "more"',
  );
  expect(await apply(job('[]'))).toMatch(/nothing was applied: .*more gets nothing; .*job reaches nobody/);
  expect(await apply(job('[]'), '--prune')).toMatch(/Applied.*job reaches nobody/s);
  expect(await run('doctor')).not.toContain('if a host fails');
  await apply('notify: {routes: [{receiver: [ops, more]}]}');
});

test('the advice for a receiver that a file names leads to its removal', async () => {
  const chat = `{name: chat, type: webhook, url: "${siteUrl}/chat", default: false}`;
  await apply(`notify: {receivers: [${chat}]}\ncron_jobs: [{name: job, every: 1h, receivers: [chat]}]`);
  expect(await run('remove', 'receiver', 'chat')).toMatch(/remove the name there, .* --prune.*--only-files/);
  const { out } = await rollcall(['export', '--only-files', '--http-addr', harness.url]);
  const files = parse(out);
  delete files.cron_jobs[0].receivers;
  expect(await apply(JSON.stringify(files), '--prune')).toContain('Applied');
  expect(await run('remove', 'receiver', 'chat')).toContain('Removed receiver chat.');
});

test('`notify: files` goes back to the files', async () => {
  expect(await apply('notify: files', '--prune')).toMatch(/\/gone: more, ops → old/);
  await expect.poll(() => run('notify', 'status')).toMatch(/^old +yes/m);
});
