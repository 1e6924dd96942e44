import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import { gunzip, gunzipSync, gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { readArchive, writeArchive } from '../../../../proto/runtime/store/snapshot-archive.ts';
import { type SnapshotHeader, snapshotBytes } from '../../../../proto/runtime/store/snapshot-file.ts';

const membership = { voters: ['a'], outgoing: null, learners: ['b'], addresses: { a: '10.0.0.1:8300' } };
const meta = { index: 13, term: 2, membership, membershipIndex: 1 };
const header: SnapshotHeader = {
  meta,
  logId: 'log',
  firstOffset: 1,
  lastOffset: 9,
  wallMs: 0,
  clusterId: 'c',
  nodeId: 'a',
};
const pieces = ['one', 'two', 'three'].map((text) => Buffer.from(text.repeat(400)));

async function stateBytes(): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for await (const part of snapshotBytes(header, pieces)) parts.push(part);
  return Buffer.concat(parts);
}

async function archive(): Promise<Buffer> {
  const state = await stateBytes();
  const sha256 = createHash('sha256').update(state).digest('hex');
  async function* bytes() {
    yield state;
  }
  const chunks: Buffer[] = [];
  for await (const chunk of writeArchive({ meta, size: state.length, sha256, bytes: bytes() }))
    chunks.push(chunk);
  return Buffer.concat(chunks);
}

async function* chunksOf(bytes: Buffer, size = 100) {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

async function read(bytes: Buffer, bytesMax?: number) {
  const found: { header: SnapshotHeader | null; pieces: Buffer[] } = { header: null, pieces: [] };
  const handler = {
    header: (it: SnapshotHeader) => {
      found.header = it;
    },
    piece: (piece: Uint8Array) => {
      found.pieces.push(Buffer.from(piece));
    },
  };
  await readArchive(chunksOf(bytes), handler, bytesMax);
  return found;
}

test('reads back an archive that arrives in small chunks', async () => {
  expect(await read(await archive())).toEqual({ header, pieces });
});

test('an archive is a gzipped tar of meta.json, state.bin and SHA256SUMS, in this order', async () => {
  const tar = gunzipSync(await archive());
  const size = (at: number) => Number.parseInt(tar.toString('latin1', at + 124, at + 135), 8);
  const next = (at: number) => at + 512 + Math.ceil(size(at) / 512) * 512;
  const starts = [0, next(0), next(next(0))];
  const names = starts.map((at) => tar.toString('latin1', at, at + 100).replace(/\0+$/, ''));
  expect(names).toEqual(['meta.json', 'state.bin', 'SHA256SUMS']);
  const text = (at: number) => tar.toString('utf8', at + 512, at + 512 + size(at));
  expect(JSON.parse(text(0))).toMatchObject({ Version: 1, ID: '2-13', Index: 13, Term: 2 });
  expect(text(starts[2]!)).toMatch(/^[0-9a-f]{64} {2}meta\.json\n[0-9a-f]{64} {2}state\.bin\n$/);
});

test('rejects an archive with one flipped bit, inside the compression and outside', async () => {
  const good = await archive();
  for (let at = 0; at < good.length; at += 7) {
    // The gzip header's time and operating system fields have no checksum and no effect.
    if (at >= 3 && at < 10) continue;
    const flipped = Buffer.from(good);
    flipped[at]! ^= 1 << (at % 8);
    // A few bits of the compressed data are padding, or choose between equal texts.
    const content = await promisify(gunzip)(flipped).catch(() => null);
    if (content?.equals(gunzipSync(good))) continue;
    await expect(read(flipped), `byte ${at}`).rejects.toMatchObject({ code: 'BAD_REQUEST', status: 500 });
  }
  const tar = gunzipSync(good);
  const end = tar.length - 1024;
  for (let at = 0; at < end; at += 41) {
    const flipped = Buffer.from(tar);
    flipped[at]! ^= 1 << (at % 8);
    const outcome = await read(gzipSync(flipped)).catch((error: { code?: string }) => error.code);
    // The padding between files has no checksum and no effect.
    if (outcome !== 'BAD_REQUEST') expect(outcome, `byte ${at}`).toEqual({ header, pieces });
  }
});

test.each([
  ['an empty file', Buffer.alloc(0), 'failed to decompress snapshot: unexpected EOF'],
  [
    'garbage',
    Buffer.from('garbage, not a snapshot'),
    'failed to decompress snapshot: incorrect header check',
  ],
  ['an empty tar', gzipSync(Buffer.alloc(2048)), 'failed to read snapshot file: meta.json is missing'],
  ['no tar', gzipSync(Buffer.alloc(2048, 1)), 'failed to read snapshot file: Invalid tar number.'],
])('rejects %s with the reason', async (_, bytes, message) => {
  await expect(read(bytes)).rejects.toMatchObject({ message });
});

test('rejects a truncated archive', async () => {
  const good = await archive();
  for (let length = 0; length < good.length; length += 29) {
    await expect(read(good.subarray(0, length)), `${length} bytes`).rejects.toMatchObject({
      code: 'BAD_REQUEST',
    });
  }
});

test('an error of the handler ends the reading', async () => {
  const handler = {
    header: () => {},
    piece: () => {
      throw new RangeError('piece rejected');
    },
  };
  await expect(readArchive(chunksOf(await archive()), handler)).rejects.toThrow('piece rejected');
});

test('rejects an archive that is larger than the limit after decompression', async () => {
  const good = await archive();
  const size = gunzipSync(good).length;
  expect(await read(good, size)).toEqual({ header, pieces });
  const message = (bytesMax: number) =>
    `snapshot is too large: more than ${bytesMax} bytes after decompression`;
  await expect(read(good, size - 1)).rejects.toMatchObject({
    code: 'BAD_REQUEST',
    message: message(size - 1),
  });
  // Zeros compress to a thousandth, and a tar may end with any number of them.
  const bomb = gzipSync(Buffer.concat([gunzipSync(good), Buffer.alloc(10_000_000)]));
  expect(bomb.length).toBeLessThan(20_000);
  await expect(read(bomb, 1_000_000)).rejects.toMatchObject({ message: message(1_000_000) });
});

test('rejects an oversized state.bin before its first piece', async () => {
  const received: string[] = [];
  const handler = { header: () => void received.push('header'), piece: () => void received.push('piece') };
  const { length } = await stateBytes();
  await expect(readArchive(chunksOf(await archive()), handler, length - 1)).rejects.toThrow('too large');
  expect(received).toEqual([]);
});
