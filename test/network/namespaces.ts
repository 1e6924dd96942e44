/**
 * Runs a program in new network, mount and PID namespaces. They have no names on the host, so the kernel
 * removes them, with all processes, devices and mounts, when the program or its parent ends, also after
 * SIGKILL.
 */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { networkInterfaces, setPriority } from 'node:os';

const namespaceFlags = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
const packageOf = {
  ip: 'iproute2',
  ss: 'iproute2',
  nft: 'nftables',
  python3: 'python3',
  strace: 'strace',
  unshare: 'util-linux',
  setpriv: 'util-linux',
};

/** Exits with status 2 and the reason if this machine cannot run the tests. */
export function requireNamespaces(): void {
  const missing = Object.entries(packageOf)
    .filter(([program]) => spawnSync(program, ['-V']).error !== undefined)
    .map(([program, name]) => `${program} (package ${name})`);
  if (process.getuid?.() !== 0) missing.unshift('root');
  if (missing.length === 0) {
    const trial = spawnSync('unshare', [...namespaceFlags, 'nft', 'add table ip trial'], {
      encoding: 'utf8',
    });
    if (trial.status === 0) return;
    missing.push(`namespaces with nftables (${trial.stderr.trim()})`);
  }
  console.error(
    `This needs Linux, root, iproute2, nftables, Python and strace. Missing: ${missing.join(', ')}.`,
  );
  process.exit(2);
}

/** Starts Node.js with these arguments. The script must call `prepareNamespaces` first. */
export function spawnInNamespaces(args: readonly string[]) {
  const command = ['--pdeathsig', 'KILL', 'unshare', ...namespaceFlags, process.execPath, ...args];
  // Linux shares the CPU between sessions, so a cluster that starts does not stall those that run.
  return spawn('setpriv', command, { detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
}

/** True in a process that `spawnInNamespaces` has just started. */
export function isInNewNamespaces(): boolean {
  return process.pid === 1 && Object.keys(networkInterfaces()).length === 0;
}

/**
 * Mounts a private `/run`, for the names of `ip netns` and the data of the agents, and raises the priority of
 * the test.
 */
export function prepareNamespaces(): void {
  if (!isInNewNamespaces()) throw new Error('refusing to change the network of the host');
  execFileSync('mount', ['-n', '-t', 'tmpfs', 'tmpfs', '/run']);
  execFileSync('ip', ['link', 'set', 'lo', 'up']);
  raisePriority();
}

/**
 * Lets this process and its children run before the other programs of a busy machine. The tests check times,
 * and an agent that waits 5 s for the CPU rightly reports itself as stalled.
 *
 * With autogrouping (see sched(7)), a whole session counts as much as one thread of a program that belongs to
 * no group, such as a build in CI. The session's own nice value corrects that. Without autogrouping, the nice
 * value of each process counts.
 */
function raisePriority(): void {
  const nice = -15;
  try {
    setPriority(nice);
    writeFileSync('/proc/self/autogroup', String(nice));
  } catch (error) {
    console.error(`This test may fail on a busy machine, because it cannot raise its priority: ${error}`);
  }
}
