import { gzipSync } from 'node:zlib';
import { createTarPacker, packTar } from 'modern-tar';
import { expect, test } from 'vitest';
import { unpackBackup } from '../../../../proto/runtime/store/backup-file.ts';

test.each([
  [1, /format 1.*`rollcall export.*`rollcall kv export/],
  [6, /format 6.*install rollcall 9.0.0/],
])('a backup of format %i is refused with advice', async (format, advice) => {
  const body = Buffer.from(JSON.stringify({ format, version: '9.0.0' }));
  const tar = await packTar(
    ['backup.json', 'snapshot.snap'].map((name) => ({ header: { name, size: body.length }, body })),
  );
  await expect(unpackBackup(gzipSync(tar))).rejects.toThrow(advice);
});

test('another gzip file is refused by its start, without reading the rest', async () => {
  const other = gzipSync(Buffer.alloc(4 * 1024 * 1024, 'log line\n'));
  await expect(unpackBackup(other.subarray(0, -100))).rejects.toThrow(
    'this is not a file of `rollcall backup`',
  );
});

const mebibyte = 2 ** 20;
const file = (name: string, size = 0) => ({ header: { name, size }, body: new Uint8Array(size) });

/** Returns an archive that ends after the header of its last file, so that only the header can be judged. */
async function announcing(names: readonly string[], size: number): Promise<Buffer> {
  const { readable, controller } = createTarPacker();
  for (const name of names.slice(0, -1)) await controller.add({ name, size: 0 }).close();
  controller.add({ name: names.at(-1)!, size });
  const headers: Uint8Array[] = [];
  const reader = readable.getReader();
  while (Buffer.concat(headers).length < 512 * names.length) headers.push((await reader.read()).value!);
  return gzipSync(Buffer.concat([...headers, Buffer.alloc(4 * mebibyte)]));
}

test.each([
  [['backup.json']],
  [['backup.json', 'snapshot.snap']],
  [['backup.json', 'snapshot.snap', 'events.jsonl.gz']],
  [['backup.json', 'snapshot.snap', 'files/etc/large']],
])('a small archive of %j is refused by the header of a file of 400 MiB', async (names) => {
  await expect(unpackBackup(await announcing(names, 400 * mebibyte))).rejects.toThrow(
    `"${names.at(-1)}" is too large`,
  );
});

test('much data after the end of the archive is refused', async () => {
  const tar = await packTar([file('backup.json'), file('snapshot.snap')]);
  await expect(unpackBackup(gzipSync(Buffer.concat([tar, Buffer.alloc(10 * mebibyte)])))).rejects.toThrow(
    'data that belongs to no file',
  );
});

test('a manifest of very many values is refused before it is parsed', async () => {
  const body = Buffer.from(`[${'1,'.repeat(500_000)}1]`);
  const tar = await packTar([
    { header: { name: 'backup.json', size: body.length }, body },
    file('snapshot.snap'),
  ]);
  await expect(unpackBackup(gzipSync(tar))).rejects.toThrow('backup.json has too many values');
});
