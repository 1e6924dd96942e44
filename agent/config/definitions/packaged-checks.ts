/**
 * Recognizes the `checks.yaml` of the packages. Its checks are defaults for as long as nobody changes the
 * file.
 */
import { createHash } from 'node:crypto';
import { basename } from 'node:path';
import type { ConfigFile } from '../sources/files.ts';

/**
 * The SHA-256 of each released version of `agent/package/etc/checks.yaml`. Keep the hashes of earlier
 * releases, because a restored backup can bring their files back.
 */
const packagedHashes = [
  'e40707f2cd1e34e7a15edd09000374e1903f954c037c23042bf5a23913be2ff4',
  'eed4b5cf822fc2b1976ca66d7a9d0acd83baf2d837cfd4c38d794e9dadab79b4',
];

export function isPackagedChecksFile({ path, text }: ConfigFile): boolean {
  return (
    basename(path) === 'checks.yaml' &&
    packagedHashes.includes(createHash('sha256').update(text).digest('hex'))
  );
}
