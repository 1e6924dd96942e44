import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { generateHybridIdentity, generateX25519Identity, identityToRecipient } from 'age-encryption';
import { afterAll, expect, test } from 'vitest';
import { decrypt, encryptionTo } from '../../../../agent/cli/backup/encryption.ts';
import { rollcall } from '../harness.ts';

const folder = mkdtempSync(join(tmpdir(), 'rollcall-encryption-'));
afterAll(() => rmSync(folder, { recursive: true }));

function save(content: string | Uint8Array): string {
  const path = join(folder, `file-${readdirSync(folder).length}`);
  writeFileSync(path, content);
  return path;
}

const [first, second, other] = [
  await generateX25519Identity(),
  await generateX25519Identity(),
  await generateX25519Identity(),
];
const recipient = await identityToRecipient(first);
const secretPart = new RegExp(first.slice(20, 40), 'i');
/** age encrypts chunks of 64 KiB, and adds 16 bytes to each. This content has a second chunk of 100 bytes. */
const plain = Buffer.alloc(65_536 + 100, 'the key of the CA');
const encrypt = await encryptionTo([recipient, await identityToRecipient(second)]);
const encrypted = Buffer.from(await encrypt(plain));

test('each recipient alone can decrypt a backup, and nobody else', async () => {
  expect(encrypted.includes('the key of the CA')).toBe(false);
  for (const texts of [[first], [`# two keys\r\n${other}\r\n\r\n${second}\r\n`], [other, second]])
    expect(plain.equals(await decrypt(encrypted, texts.map(save)))).toBe(true);
  await expect(decrypt(encrypted, [save(other)])).rejects.toThrow('encrypted to another key');
});

test.each([
  ['nothing', [''], 'is empty'],
  ['a secret key', [first], 'is a secret key'],
  ['a secret key in lower case', [first.toLowerCase()], 'is a secret key'],
  ['a part of a secret key', [first.slice(5)], 'is not a valid public key'],
  ['a whole identity file', [`# public key: ${recipient}\n${first}`], 'is a secret key'],
  ['an identity file without quotes', ['#', 'public', 'key:', recipient, first], 'argument'],
  ['an SSH key', ['ssh-ed25519 AAAAC3Nza admin@laptop'], 'is an SSH key'],
  ['a plugin recipient', ['age1yubikey1qwt50d05nh5vutpdzmlg5wn80xq5negm4'], 'is a plugin'],
  ['a post-quantum recipient', [await identityToRecipient(await generateHybridIdentity())], 'post-quantum'],
  [
    'a second key that is cut off',
    [recipient, '--encrypt-to', recipient.slice(0, -1)],
    'number 2 is not a valid',
  ],
])('`backup --encrypt-to` with %s says why it refuses, and prints no secret', async (_, words, reason) => {
  const result = await rollcall(['backup', join(folder, 'new.backup'), '--encrypt-to', ...words]);
  expect(result).toMatchObject({ code: 2, out: '', error: expect.stringContaining(reason) });
  expect(result.error).not.toMatch(secretPart);
});

test.each([
  ['no identity', undefined, 'the file is encrypted: name'],
  ['the key in place of its file', first, 'takes the path of a file'],
  ['a missing file', join(folder, 'missing'), 'cannot read the identity file'],
  ['a file without keys', save('# nothing\n'), 'has no secret key'],
  ['the public key', save(recipient), 'not a valid secret key'],
  ['a key that is cut off', save(`# created\n${first.slice(0, -1)}`), 'line 2 of'],
  ['a plugin key', save('AGE-PLUGIN-YUBIKEY-1QQ'), 'plugin key'],
  ['an encrypted key', save(encrypted), 'is itself encrypted'],
])('`restore` with %s says why it cannot decrypt, and prints no secret', async (_, identity, reason) => {
  const result = await rollcall(['restore', save(encrypted), ...(identity ? ['--identity', identity] : [])]);
  expect(result).toMatchObject({ code: 1, out: '', error: expect.stringContaining(reason) });
  expect(result.error).not.toMatch(secretPart);
});

test.each([
  ['ends in its header', encrypted.subarray(0, 60)],
  ['ends before its first chunk', encrypted.subarray(0, -(plain.length + 32))],
  ['lacks its last chunk', encrypted.subarray(0, -116)],
  ['lacks its last byte', encrypted.subarray(0, -1)],
  ['has a changed bit', Buffer.from(encrypted.map((byte, at) => (at === 1_000 ? byte ^ 1 : byte)))],
])('an encrypted file that %s is called damaged', async (_, bytes) => {
  await expect(decrypt(bytes, [save(first)])).rejects.toThrow('damaged or incomplete');
});

test.each(['inspect', 'restore'])(
  '`snapshot %s` names the command that reads an encrypted file',
  async (name) => {
    expect((await rollcall(['snapshot', name, save(encrypted)])).error).toContain(
      'rollcall restore --identity',
    );
  },
);
