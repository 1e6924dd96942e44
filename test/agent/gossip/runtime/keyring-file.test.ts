import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { loadKeyring, saveKeyring } from '../../../../agent/gossip/runtime/keyring-file.ts';
import { keyToBase64 } from '../../../../proto/gossip/encryption.ts';
import { RealDisk } from '../../../../proto/runtime/disk/disk.ts';

const keys = ['AAECAwQFBgcICQoLDA0ODw==', 'EBESExQVFhcYGRobHB0eHyAhIiMkJSYnKCkqKywtLi8='] as const;
const disk = new RealDisk();
let folder = '';

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'rollcall-keyring-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

test('the file has mode 0600 and replaces the configured key', async () => {
  const path = join(folder, 'gossip', 'keyring.json');
  const ring = await loadKeyring(disk, path, [keys[0]]);
  ring.add(Buffer.from(keys[1], 'base64'));
  ring.use(Buffer.from(keys[1], 'base64'));
  await saveKeyring(disk, path, ring);
  expect(statSync(path).mode & 0o777).toBe(0o600);
  expect(JSON.parse(readFileSync(path, 'utf8')).keys).toEqual([keys[1], keys[0]]);
  const again = await loadKeyring(disk, path, [keys[0]]);
  expect(again.keys.map(keyToBase64)).toEqual([keys[1], keys[0]]);
});

test('without a configured key the file is ignored', async () => {
  const path = join(folder, 'keyring.json');
  writeFileSync(path, JSON.stringify([keys[0]]));
  expect((await loadKeyring(disk, path, [])).primary).toBeNull();
  expect((await loadKeyring(disk, null, [keys[0]])).keys).toHaveLength(1);
});

test.each(['', '{}', '[]', '[1]', '["short"]'])(
  'a file that holds %j is refused with what to do',
  async (text) => {
    const path = join(folder, 'keyring.json');
    writeFileSync(path, text);
    await expect(loadKeyring(disk, path, [keys[0]])).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  },
);

test('a changed character of a key is noticed', async () => {
  const path = join(folder, 'keyring.json');
  await saveKeyring(disk, path, await loadKeyring(disk, path, keys));
  writeFileSync(path, readFileSync(path, 'utf8').replace('AAEC', 'BAEC'));
  await expect(loadKeyring(disk, path, keys)).rejects.toThrow('is damaged');
});
