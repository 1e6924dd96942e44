import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';

/** Returns the bytes of a database in `test/fixtures/kuma/`. */
export function kumaFixture(name: 'company' | 'verdicts'): Buffer {
  return gunzipSync(readFileSync(new URL(`../../../fixtures/kuma/${name}.db.gz`, import.meta.url)));
}
