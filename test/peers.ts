/**
 * Programs such as Serf that some tests need. A test is skipped with a log line when its program is missing.
 * CI installs all of them and sets ROLLCALL_REQUIRE_PEERS, so that a missing program is a failure.
 */
import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { describe } from 'vitest';

/** Folders that may be missing in PATH; the last one has Debian's Nagios plugins. */
const systemFolders = ['/usr/sbin', '/sbin', '/usr/lib/nagios/plugins'];

/**
 * The value of LD_PRELOAD that loads the library of Debian's `faketime`. The dynamic linker replaces `$LIB`.
 *
 * Tests do not run the `faketime` command. It would stay between the test and the agent, which then survives
 * SIGKILL. It also refuses to start if a killed process with the same process ID has left its semaphore in
 * /dev/shm, which the library tolerates.
 */
export const libfaketime = '/usr/$LIB/faketime/libfaketimeMT.so.1';

/** Path of the program, or undefined when it is not installed. */
export function findProgram(name: string): string | undefined {
  const folders = [...(process.env.PATH ?? '').split(delimiter), ...systemFolders];
  return folders.map((folder) => join(folder, name)).find(isExecutable);
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** As `describe`, for tests that need these programs. */
export function describeWithPeers(title: string, programs: readonly string[], suite: () => void): void {
  const missing = programs.filter((name) => findProgram(name) === undefined);
  if (missing.length === 0) {
    describe(title, suite);
    return;
  }
  const reason = `${missing.join(', ')} not installed`;
  if (process.env.ROLLCALL_REQUIRE_PEERS) {
    throw new Error(`${title}: ${reason}, but this run requires every peer`);
  }
  console.log(`skipped: ${title}: ${reason}`);
  describe.skip(`${title} (${reason})`, suite);
}
