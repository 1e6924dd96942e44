/** Recognizes the `checks.yaml` of the packages. Its checks are defaults for as long as nobody changes the file. */
import { createHash } from 'node:crypto';
import { basename } from 'node:path';
import type { ConfigFile } from '../sources/files.ts';

/**
 * The SHA-256 of each released version of `agent/package/etc/checks.yaml`. Keep the hashes of earlier releases, because
 * a restored backup can bring their files back.
 */
const packagedHashes = ['93c54a23187f1fa9d14be6f5e1825c0e788e02d816d3f85d04a0f5c66e6031fe'];

export function isPackagedChecksFile({ path, text }: ConfigFile): boolean {
  return (
    basename(path) === 'checks.yaml' &&
    packagedHashes.includes(createHash('sha256').update(text).digest('hex'))
  );
}
