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
  '48190468b53088b05bbf90fc96c1732ce977218c1329426bd0aa1cb5c29a9a02',
  'acbdb7ddedad2d15d7c1d4357780c4edd1983ba675c83c52dc240bd54eb51d4c',
];

export function isPackagedChecksFile({ path, text }: ConfigFile): boolean {
  return (
    basename(path) === 'checks.yaml' &&
    packagedHashes.includes(createHash('sha256').update(text).digest('hex'))
  );
}
