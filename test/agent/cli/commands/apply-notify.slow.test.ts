/** `rollcall apply` with `notify`, against one real agent that also has receivers in its file. The tests run in order. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { AgentHarness } from '../../agent-harness.ts';
import { rollcall } from '../harness.ts';

const harness = new AgentHarness(afterAll);
const paths: string[] = [];
const site = createServer((request, response) => {
  paths.push(request.url!);
  response.writeHead(request.url!.includes('wrong') ? 404 : 200).end(`this is ${request.url}`);
});
let siteUrl = '';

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
  await once(site.listen(0, '127.0.0.1'), 'listening');
  siteUrl = `http://127.0.0.1:${(site.address() as AddressInfo).port}`;
  harness.write(`
applied_checks: {allow: [file]}
checks: [{id: gone, file_age: /nonexistent, critical: 1h, interval: 1s, start_period: 0s}]
${rules('old', `${siteUrl}/old`)}`);
  await harness.start();
  await vi.waitFor(async () => expect(await run('problems')).toContain('/gone'), { timeout: 60_000 });
  return () => void site.close();
});

test('the dry run names the problems and the ignored file, and the applied rules win', async () => {
  const text = `${rules('ops', `${siteUrl}/SECRET-1`)}\ncron_jobs: [{name: job, every: 1h}]`;
  const dryRun = await apply(text, '--dry-run');
  expect(dryRun).toMatch(
    /\+ receiver ops\nOpen problems that would go to other receivers:\n +\S+\/gone: old → ops\n/,
  );
  expect(dryRun).toMatch(/warning: on \S+, `notify` in \/\S+ is ignored/);
  expect(await run('export')).not.toContain('notify');
  await apply(text);
  await expect.poll(() => paths).toContain('/SECRET-1');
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

test('`notify: files` goes back to the files', async () => {
  expect(await apply('notify: files')).toMatch(/\/gone: more, ops → old/);
  await expect.poll(() => run('notify', 'status')).toMatch(/^old +yes/m);
});
