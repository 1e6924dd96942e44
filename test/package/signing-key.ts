import { mkdirSync } from 'node:fs';
import { execa } from 'execa';

/** Creates a key in a new folder, and resolves with the variables with which `npm run release` uses it. */
export async function createSigningKey(folder: string) {
  mkdirSync(folder, { mode: 0o700 });
  const env = { GNUPGHOME: folder, ROLLCALL_SIGNING_KEY: 'releases@example.com' };
  // This starts gpg-agent, which ends when the folder is deleted.
  await execa({
    env,
  })`gpg --batch --passphrase ${''} --quick-generate-key ${env.ROLLCALL_SIGNING_KEY} ed25519 sign never`;
  return env;
}
