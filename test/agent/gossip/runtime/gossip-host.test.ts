import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import {
  type GossipMembership,
  type GossipStart,
  startGossip,
} from '../../../../agent/gossip/runtime/gossip-client.ts';
import { RealDisk } from '../../../../proto/runtime/disk/disk.ts';

const running: GossipMembership[] = [];
const folders: string[] = [];

afterEach(async () => {
  await Promise.all(running.splice(0).map((gossip) => gossip.stop()));
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true });
});

async function start(name: string, options: Partial<GossipStart> = {}): Promise<GossipMembership> {
  const gossip = await startGossip({
    name,
    bind: { host: '127.0.0.1', port: 0 },
    tags: { id: `id-of-${name}`, rc_gossip: '1' },
    config: { leavePropagateMs: 50 },
    ...options,
  });
  running.push(gossip);
  return gossip;
}

function folder(): string {
  folders.push(mkdtempSync(join(tmpdir(), 'rollcall-host-')));
  return folders.at(-1)!;
}

const sees = (gossip: GossipMembership, name: string) => () =>
  gossip.members().find((member) => member.name === name)?.state;

test('after a restart the agent joins the members of the last run', async () => {
  const snapshotPath = join(folder(), 'snapshot');
  const one = await start('one');
  const two = await start('two', { snapshotPath });
  await two.join([`127.0.0.1:${one.local.port}`]);
  await two.stop();
  const again = await start('two', { snapshotPath });
  await expect.poll(sees(again, 'one')).toBe('alive');
});

test('after a leave the next start joins no members', async () => {
  const snapshotPath = join(folder(), 'snapshot');
  const one = await start('one');
  const two = await start('two', { snapshotPath });
  await two.join([`127.0.0.1:${one.local.port}`]);
  await two.leave({ forGood: true });
  await two.stop();
  expect(readFileSync(snapshotPath, 'utf8')).toMatch(/leave\n$/);
});

test('a rotated key is saved', async () => {
  const keyringPath = join(folder(), 'keyring.json');
  const [old, next] = ['AAECAwQFBgcICQoLDA0ODw==', 'EBESExQVFhcYGRobHB0eHw=='];
  const one = await start('one', { keys: [old], keyringPath });
  await one.keys('install', next);
  await one.keys('use', next);
  await one.stop();
  expect(JSON.parse(readFileSync(keyringPath, 'utf8')).keys).toEqual([next, old]);
  // The file replaces the configured key.
  const again = await start('one', { keys: [old], keyringPath });
  expect((await again.keys('list', '')).primaryKeys).toEqual({ [next]: 1 });
});

test('a key is confirmed and listed only after it is saved, so that a crash after a rotation does not lose it', async () => {
  const keyringPath = join(folder(), 'keyring.json');
  const [old, next] = ['AAECAwQFBgcICQoLDA0ODw==', 'EBESExQVFhcYGRobHB0eHw=='];
  const one = await start('one', { keys: [old], keyringPath });
  const two = await start('two', { keys: [old, next] });
  let continueSaving = () => {};
  const blocked = new Promise<void>((resolve) => (continueSaving = resolve));
  const makeFolder = vi.spyOn(RealDisk.prototype, 'makeFolder').mockReturnValueOnce(blocked);
  onTestFinished(() => makeFolder.mockRestore());

  const onResponse = vi.fn();
  const requests = [
    one.keys('install', next),
    one.keys('list', ''),
    one.changeKeyring({ operation: 'use', key: next, version: 9, server: 's1' }),
  ].map((request) => request.then(onResponse));
  // The agent sends its responses to its own port, so they would arrive before the ack of this ping.
  await one.ping('two', two.local);
  const earlyResponses = onResponse.mock.calls.length;
  continueSaving();
  await Promise.all(requests);
  expect(earlyResponses).toBe(0);
  expect(JSON.parse(readFileSync(keyringPath, 'utf8')).keys).toEqual([next, old]);
});

test('a host name is resolved, and one reachable address is enough', async () => {
  const one = await start('one');
  const two = await start('two');
  const result = await two.join([`localhost:${one.local.port}`, 'no-such-host.invalid']);
  expect(result.joined).toBe(1);
  expect(result.failures).toMatchObject([{ address: 'no-such-host.invalid' }]);
});

test('agents with different encryption or labels do not join', async () => {
  const sealed = await start('sealed', { keys: ['AAECAwQFBgcICQoLDA0ODw=='] });
  const plain = await start('plain');
  const labelled = await start('labelled', { label: 'blue' });
  const message = new Promise((resolve) => sealed.onMessage(resolve));
  expect(await plain.join([`127.0.0.1:${sealed.local.port}`])).toMatchObject({ joined: 0 });
  expect(await labelled.join([`127.0.0.1:${plain.local.port}`])).toMatchObject({ joined: 0 });
  expect(await message).toMatchObject({
    kind: 'rejected-packets',
    report: { reasons: { 'not-encrypted': 1 }, sources: [{ host: '127.0.0.1', count: 1 }] },
  });
});

test('an exception in a listener of the main thread is reported, and the other listeners still run', async () => {
  const one = await start('one', { catchesErrors: true });
  one.onUserEvent(() => {
    throw new Error('a bug');
  });
  const [onEvent, onMessage] = [vi.fn(), vi.fn()];
  one.onUserEvent(onEvent);
  one.onMessage(onMessage);
  await one.fireEvent({ name: 'deploy', payload: new Uint8Array(0), coalesce: false });
  expect(onEvent).toHaveBeenCalledOnce();
  expect(onMessage).toHaveBeenCalledWith({ kind: 'error', stack: expect.stringContaining('a bug') });
});
