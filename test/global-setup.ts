/**
 * Keeps the commands under test away from the developer's own cluster. They would otherwise find it through
 * variables such as CONSUL_HTTP_ADDR, or through the link to the tokens that `rollcall init` leaves in
 * `~/.config/rollcall`.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export default function setUp() {
  for (const name of Object.keys(process.env))
    if (/^(ROLLCALL|CONSUL)_(HTTP_|CACERT|CAPATH|CLIENT_|TLS_|JOIN_TOKEN)/.test(name))
      delete process.env[name];
  const folder = mkdtempSync(join(tmpdir(), 'rollcall-user-config-'));
  process.env.XDG_CONFIG_HOME = folder;
  process.env.XDG_STATE_HOME = folder;
  // The workers, agents and commands of a run load the same modules hundreds of times.
  process.env.NODE_COMPILE_CACHE = join(folder, 'compile-cache');
  return () => rmSync(folder, { recursive: true, force: true });
}
