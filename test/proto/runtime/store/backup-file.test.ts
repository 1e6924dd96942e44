import { gzipSync } from 'node:zlib';
import { packTar } from 'modern-tar';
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
