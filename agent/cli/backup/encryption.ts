/**
 * Encrypts and decrypts backups in memory, in the format of age (https://age-encryption.org/v1).
 *
 * Encryption does not prove who wrote a backup, because it needs only a public key. No error repeats a
 * recipient or a line of an identity file: either can be a secret key, and the output of a nightly job is
 * stored.
 */
import { readFile } from 'node:fs/promises';
import { messageOf } from '../../../proto/errors.ts';
import { Exit, exitUsage } from '../terminal.ts';

const binaryStart = 'age-encryption.org/';
const armorStart = '-----BEGIN AGE ENCRYPTED FILE-----';
/** How many bytes from the start of a file `isEncrypted` needs. */
export const encryptionMarkBytes = armorStart.length;
const secretKey = /AGE-SECRET-KEY-|AGE-PLUGIN-|PRIVATE KEY-----/i;

/** Whether these bytes are the start of a file of age, binary or from `age --armor`. */
export function isEncrypted(bytes: Buffer): boolean {
  return startsWith(bytes, binaryStart) || startsWith(bytes, armorStart);
}

/**
 * Returns a function that encrypts so that each recipient alone can decrypt. Throws `Exit` unless all are
 * X25519 public keys.
 */
export async function encryptionTo(
  recipients: readonly string[],
): Promise<(bytes: Uint8Array) => Promise<Uint8Array>> {
  const { Encrypter } = await import('age-encryption');
  const encrypter = new Encrypter();
  for (const [at, recipient] of recipients.map((text) => text.trim()).entries()) {
    const option = recipients.length === 1 ? '--encrypt-to' : `--encrypt-to number ${at + 1}`;
    const refusal = (reason: string) =>
      new Exit(
        exitUsage,
        `${option} ${reason}: use the public key (age1...) that \`age-keygen -y KEY_FILE\` prints`,
      );
    if (recipient === '') throw refusal('is empty');
    if (secretKey.test(recipient)) throw refusal('is a secret key, which should not be on a server');
    if (/^(ssh|ecdsa|sk)-/.test(recipient)) throw refusal('is an SSH key, which rollcall does not support');
    // The library accepts some of these, but age 1.1 alone could not decrypt the backup.
    if (/^age1[a-z][\w.+-]{0,19}1\w+$/.test(recipient))
      throw refusal('is a plugin or post-quantum recipient, which rollcall does not support');
    try {
      encrypter.addRecipient(recipient);
    } catch {
      throw refusal('is not a valid public key of age');
    }
  }
  return (bytes) => encrypter.encrypt(bytes);
}

/**
 * Decrypts with any secret key in the identity files. Rejects with a reason for the operator if none fits or
 * the file is damaged.
 */
export async function decrypt(bytes: Buffer, identityFiles: readonly string[]): Promise<Uint8Array> {
  if (identityFiles.length === 0)
    throw new Error('the file is encrypted: name the file with its secret key in --identity');
  const { armor, Decrypter } = await import('age-encryption');
  const decrypter = new Decrypter();
  for (const path of identityFiles) {
    for (const { key, line } of await readIdentities(path)) {
      try {
        decrypter.addIdentity(key);
      } catch {
        throw new Error(`line ${line} of ${path} is not a valid secret key of age (AGE-SECRET-KEY-1...)`);
      }
    }
  }
  try {
    return await decrypter.decrypt(startsWith(bytes, armorStart) ? armor.decode(bytes.toString()) : bytes);
  } catch (error) {
    throw new Error(
      messageOf(error).includes('no identity matched')
        ? `no key in ${identityFiles.join(', ')} decrypts the file: it was encrypted to another key, or its header is damaged`
        : 'the encrypted file is damaged or incomplete: copy it again, or use an earlier backup',
    );
  }
}

/** Returns the lines of a file of `age-keygen` that are not comments. */
async function readIdentities(path: string): Promise<Array<{ key: string; line: number }>> {
  const bytes = await readFile(path).catch(({ code }: NodeJS.ErrnoException) => {
    throw new Error(
      secretKey.test(path)
        ? '--identity takes the path of a file, and not the secret key itself'
        : `cannot read the identity file ${path} (${code})`,
    );
  });
  if (isEncrypted(bytes))
    throw new Error(`${path} is itself encrypted: pipe it from \`age --decrypt\` to --identity /dev/stdin`);
  const text = bytes.toString();
  if (/^(AGE-PLUGIN-|-----BEGIN )/m.test(text))
    throw new Error(
      `${path} has an SSH, PEM or plugin key, and rollcall supports only keys of \`age-keygen\``,
    );
  const keys = text
    .split('\n')
    .map((key, at) => ({ key: key.trim(), line: at + 1 }))
    .filter(({ key }) => key !== '' && !key.startsWith('#'));
  if (keys.length === 0) throw new Error(`${path} has no secret key`);
  return keys;
}

function startsWith(bytes: Buffer, text: string): boolean {
  return bytes.toString('latin1', 0, text.length) === text;
}
