import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { folderLock } from '../../../../agent/run/host/folder-lock.ts';
import { RealDisk } from '../../../../proto/runtime/disk/disk.ts';
import { hostClock } from '../../../../proto/runtime/host-clock.ts';
import { DataFolder } from '../../../../proto/runtime/store/data-dir.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';
import { rollcall } from '../harness.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'rollcall-recover-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

const recover = (...words: string[]) => rollcall(['operator', 'recover', '--data-dir', folder, ...words]);

function open(): Promise<DataFolder> {
  const random = new SeededRandom(folder);
  return DataFolder.open(folder, { disk: new RealDisk(), random, clock: hostClock(), lock: folderLock });
}

test('recover rejects a folder that is not a data directory, and changes nothing', async () => {
  const { code, error } = await recover('--yes');
  expect([code, error]).toEqual([2, expect.stringContaining('is not a data directory')]);
  expect(readdirSync(folder)).toEqual([]);
});

test('recover rejects a data directory that is in use or has no server', async () => {
  const held = await open();
  const inUse = await recover('--dry-run');
  expect([inUse.code, inUse.error]).toEqual([1, expect.stringContaining('in use')]);
  await held.release();
  const nothing = await recover('--dry-run');
  expect([nothing.code, nothing.error]).toEqual([1, expect.stringContaining('does not belong to a server')]);
});

test('recover accepts a peers file only if this server is the only voter', async () => {
  const held = await open();
  const id = held.meta.nodeId;
  await held.release();
  const path = join(folder, 'peers.json');
  const withPeers = async (peers: unknown) => {
    writeFileSync(path, typeof peers === 'string' ? peers : JSON.stringify(peers));
    const { code, error } = await recover('--dry-run', '--peers', path);
    return [code, error];
  };
  const own = { id, address: '10.0.0.1:8300' };
  const other = { id: 'other', address: '10.0.0.2:8300' };
  expect(await withPeers('nonsense')).toEqual([2, expect.stringContaining('is not a list')]);
  expect(await withPeers([other])).toEqual([2, expect.stringContaining('must have the server')]);
  expect(await withPeers([{ ...own, non_voter: true }])).toEqual([2, expect.stringContaining('as a voter')]);
  expect(await withPeers([own, other])).toEqual([2, expect.stringContaining('"non_voter": true')]);
  const sound = await withPeers([own, { ...other, non_voter: true }]);
  expect(sound).toEqual([1, expect.stringContaining('does not belong to a server')]);
  expect((await recover('--dry-run', '--peers', join(folder, 'none'))).code).toBe(2);
});
