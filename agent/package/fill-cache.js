/**
 * Fills the compile cache of the installed program, which the user of the service may only read; see `agent/host/compile-cache.ts`.
 * `setup` runs this file with the Node.js of the package. Node.js stores only the functions that have run, so this file runs an agent for
 * a second or two. That agent has no API, joins nobody, and has a gossip key that nobody else knows.
 */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

const cache = fileURLToPath(new URL('dist/agent/compile-cache', import.meta.url));
const main = fileURLToPath(new URL('dist/agent/cli/main.cjs', import.meta.url));
const pollMs = 100;

/** Starts a command, which is killed if it takes more than 20 s. */
function start(...args) {
  const options = { env: { PATH: '/usr/bin:/bin' }, stdio: 'ignore', timeout: 20_000, killSignal: 'SIGKILL' };
  const child = spawn(process.execPath, [main, ...args], options);
  return { child, ended: once(child, 'exit') };
}

// All users must be able to read the cache, and only root to change it.
process.umask(0o022);
rmSync(cache, { recursive: true, force: true });
const folder = mkdtempSync(join(tmpdir(), 'rollcall-'));
let hasChecked = false;
const target = createServer((request, response) => {
  hasChecked ||= request.url === '/';
  response.end('[]');
});
try {
  await once(target.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${target.address().port}`;
  const config = {
    node_name: 'fill-cache',
    data_dir: join(folder, 'data'),
    bind_addr: '127.0.0.1',
    encrypt: randomBytes(32).toString('base64'),
    ports: { http: -1, dns: -1, serf_lan: 0 },
    enable_local_script_checks: true,
    checks: [
      { name: 'web', http: url, interval: '1s' },
      { name: 'script', args: ['touch', join(folder, 'ran')], interval: '1s' },
    ],
  };
  writeFileSync(join(folder, 'agent.json'), JSON.stringify(config));
  const { child, ended } = start('agent', '--config', join(folder, 'agent.json'));
  for (const name of ['members', 'problems', 'checks']) await start(name, '--http-addr', url).ended;
  const isRunning = () => child.exitCode === null && child.signalCode === null;
  while (isRunning() && !(hasChecked && existsSync(join(folder, 'ran')))) await pause(pollMs);
  await pause(pollMs);
  child.kill();
  await ended;
} finally {
  target.close();
  rmSync(folder, { recursive: true, force: true });
}
// Node.js lets only the owner read the files.
for (const name of readdirSync(cache, { recursive: true }))
  if (statSync(join(cache, name)).isFile()) chmodSync(join(cache, name), 0o644);
