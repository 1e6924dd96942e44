/** Real file systems that tests can make hang. Each is a bindfs process (FUSE) that shows another folder. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { describe } from 'vitest';
import { until } from './checks/real-host.ts';
import { describeWithPeers } from './peers.ts';

export function describeWithFuse(title: string, suite: () => void): void {
  if (process.getuid?.() === 0 && existsSync('/dev/fuse')) describeWithPeers(title, ['bindfs'], suite);
  else describe.skip(`${title} (needs root and /dev/fuse)`, suite);
}

export interface FuseMount {
  hang(): void;
  resume(): void;
  /** Unmounts the file system, as `umount -l` does. Calls that hang keep hanging. */
  detach(): void;
  remove(): Promise<void>;
}

/**
 * Shows the folder `source` at `path`. Both are created if they are missing. The kernel caches facts about
 * the files for `cacheSeconds`.
 */
export async function mountFuse(source: string, path: string, cacheSeconds = 0): Promise<FuseMount> {
  for (const folder of [source, path]) mkdirSync(folder, { recursive: true });
  const server = spawn(
    'bindfs',
    ['-f', '-o', `attr_timeout=${cacheSeconds},entry_timeout=${cacheSeconds}`, source, path],
    {
      stdio: 'ignore',
    },
  );
  const exited = once(server, 'exit');
  await until(() => readFileSync('/proc/self/mountinfo', 'utf8').includes(` ${path} `));
  let isMounted = true;
  const detach = () => {
    if (isMounted) execFileSync('umount', ['--lazy', '--no-canonicalize', path]);
    isMounted = false;
  };
  return {
    hang: () => server.kill('SIGSTOP'),
    resume: () => server.kill('SIGCONT'),
    detach,
    async remove() {
      server.kill('SIGKILL');
      await exited;
      detach();
    },
  };
}
