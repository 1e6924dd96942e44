/**
 * Reads and writes the gossip keyring file. It has mode 0600 and contains the keys in base64 (primary key
 * first), their version and a checksum. Serf's format, a plain JSON list of keys, can be read too.
 */
import { dirname } from 'node:path';
import { ExpectedError } from '../../../proto/errors.ts';
import { keyFromBase64, keyToBase64 } from '../../../proto/gossip/encryption.ts';
import { tryParseJson } from '../../../proto/parse/try-parse-json.ts';
import type { Disk } from '../../../proto/runtime/host.ts';
import { writeJsonAtomically } from '../../../proto/runtime/store/atomic-file.ts';
import { verifiedContent, withChecksum } from '../../../proto/runtime/store/json-checksum.ts';
import { Keyring } from '../core/keyring.ts';

export function keyringPathIn(dataDir: string): string {
  return `${dataDir}/local/gossip.keyring`;
}

/**
 * Loads the keyring. If the file exists, it takes precedence over the configured keys, because the keys may
 * have been rotated since. Rejects with BAD_REQUEST for an invalid file or key.
 */
export async function loadKeyring(
  disk: Disk,
  path: string | null,
  configured: readonly string[],
): Promise<Keyring> {
  const bytes = path === null ? undefined : await disk.readFile(path);
  // If no key is configured, gossip is not encrypted, even if an old keyring file exists.
  if (bytes === undefined || path === null || configured.length === 0) return ringOf(configured);
  return parseRing(path, bytes);
}

export async function saveKeyring(disk: Disk, path: string, keyring: Keyring): Promise<void> {
  await disk.makeFolder(dirname(path));
  const content = { keys: keyring.keys.map(keyToBase64), version: keyring.version };
  await writeJsonAtomically(disk, path, withChecksum(content));
}

/** Creates a keyring from base64 keys. Throws BAD_REQUEST for an invalid key. */
export function ringOf(keys: readonly string[], version = 0): Keyring {
  return new Keyring(keys.map(keyFromBase64), version);
}

function parseRing(path: string, bytes: Uint8Array): Keyring {
  const parsed = tryParseJson(bytes);
  const { keys = parsed, version } = verifiedContent(parsed) ?? {};
  if (Array.isArray(keys) && keys.length > 0 && keys.every((key) => typeof key === 'string'))
    return ringOf(keys, typeof version === 'number' ? version : 0);
  throw new ExpectedError(
    'BAD_REQUEST',
    `the gossip keyring ${path} is damaged: replace it with a JSON list of keys, or delete it to use the configured key`,
  );
}
