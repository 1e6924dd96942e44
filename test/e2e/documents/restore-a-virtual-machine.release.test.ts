/**
 * The first server of an enrolled cluster returns with old images of its disk. The tests share one cluster,
 * and run in order.
 */
import { cpSync, rmSync } from 'node:fs';
import { afterAll, expect, onTestFailed, test } from 'vitest';
import { blocksOf, read, sectionOf } from '../../docs/documents.ts';
import { EnrolledWalkthrough } from '../../docs/enrolled-walkthrough.ts';
import { freePort } from '../../ports.ts';
import { type EnrolledHost, EnrolledHosts } from '../enrolled-hosts.ts';

const page = 'docs/how-to/repair-the-servers.md#restore-a-virtual-machine';
const hosts = new EnrolledHosts();
const guides: EnrolledWalkthrough[] = [];
let s1: EnrolledHost;
let s2: EnrolledHost;
let s3: EnrolledHost;

function takeImage(name: string): void {
  cpSync(`${s1.home}/data`, `${s1.home}/${name}`, { recursive: true });
}

async function restore(name: string): Promise<void> {
  await s1.agent!.kill();
  rmSync(`${s1.home}/data`, { recursive: true });
  cpSync(`${s1.home}/${name}`, `${s1.home}/data`, { recursive: true });
}

const peers = (host: EnrolledHost) => host.runInProcess('operator', 'raft', 'list-peers');
const expectVoters = (host: EnrolledHost, count: number) =>
  expect.poll(async () => (await peers(host)).match(/ true/g)?.length).toBe(count);

/** Waits until s2 or s3 leads, and returns a function that counts the elections that they have logged. */
async function electionsOfOthers(): Promise<() => number | undefined> {
  await expect.poll(() => peers(s2)).toMatch(/s[23] .* leader/);
  return () => new Set(`${s2.log()}${s3.log()}`.match(/now leader \(term \d+/g)).size;
}

async function guideOn(host: EnrolledHost, replacements = {}): Promise<EnrolledWalkthrough> {
  guides.push(new EnrolledWalkthrough(host, await freePort(), replacements));
  return guides.at(-1)!;
}

test('images are taken while a cluster grows from one server to three', async () => {
  onTestFailed(() => console.log(s1.log()));
  [s1, s2, s3] = [await hosts.add('s1'), await hosts.add('s2'), await hosts.add('s3')];
  await s1.runInProcess('init', ...s1.flags);
  takeImage('before-start');
  s1.start();
  await expectVoters(s1, 1);
  await s1.agent!.stop();
  takeImage('alone');
  s1.start();
  for (const host of [s2, s3]) {
    expect(await host.enroll(s1, 'server')).toMatch(/^0 /);
    host.start();
  }
  await expectVoters(s1, 3);
  // Neither image has the new gossip key.
  expect(await s1.runInProcess('keyring', 'rotate')).toMatch(/^0 /);
  expect(await s1.runInProcess('kv', 'put', 'real', 'kept')).toMatch(/^0 /);
});

afterAll(() => {
  for (const guide of guides) guide.stop();
  return hosts.stop();
});

test('with an image from before the others joined, it catches up without an election', async () => {
  await restore('alone');
  const elections = await electionsOfOthers();
  const before = elections();
  s1.start();
  await expect.poll(() => s1.runInProcess('kv', 'get', '--stale', 'real')).toBe('0 kept');
  await (await guideOn(s2)).follow(page, 'Start the host');
  expect(elections()).toBe(before);
});

test('if it has led alone with that image, it stops when the others return', async () => {
  await restore('alone');
  await Promise.all([s2.agent!.kill(), s3.agent!.kill()]);
  s1.start();
  await expect.poll(() => s1.runInProcess('kv', 'put', 'real', 'overwritten')).toMatch(/^0 /);
  for (const host of [s2, s3]) host.start();
  expect(await s1.agent!.ended).toBe(78);
  expect(s1.log()).toMatch(/restored from an old disk.*`rollcall force-leave s1`/);
  await expect.poll(() => s2.runInProcess('kv', 'get', 'real')).toBe('0 kept');
});

test('with an image from before its first start, it stops for good, and the guide adds it again', async () => {
  await restore('before-start');
  const elections = await electionsOfOthers();
  const before = elections();
  expect(await s1.start().ended).toBe(78);
  expect(s1.log()).toContain('has founded a second cluster');
  expect(await s1.start().ended).toBe(78);
  expect(s1.log()).not.toContain('now leader');

  await expect
    .poll(() => s2.runInProcess('checks', 's1'))
    .toMatch(/_agent_alive.*critical|critical.*_agent_alive/);
  const [onOther, onRestored] = blocksOf(sectionOf(read(page), 'Add a server again that has stopped'));
  await (await guideOn(s2)).run(`{\n${onOther!.text}} >output`);
  const token = /rollcall1-\S+/.exec(s2.read('output'))![0];
  const flags = `--config ${s1.home}/etc`;
  await (await guideOn(s1, { TOKEN: `${token} ${flags}` })).run(onRestored!.text);
  s1.start();
  await expectVoters(s2, 3);
  expect([await s1.runInProcess('kv', 'get', '--stale', 'real'), elections()]).toEqual(['0 kept', before]);
});

test('a server from before `operator recover` stops, and the recovered server continues', async () => {
  await Promise.all([s1, s2, s3].map(({ agent }) => agent!.kill()));
  expect(await s2.run('operator', 'recover', '--data-dir', `${s2.home}/data`, '--yes')).toMatch(/^0 /);
  s2.start();
  expect(await s3.start().ended).toBe(78);
  expect(s3.log()).toContain('from before the cluster of s2 was recovered');
  expect(await s2.runInProcess('kv', 'get', 'real')).toBe('0 kept');
});
