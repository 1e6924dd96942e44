/**
 * Gives a server a larger young generation than other agents. That is the part of the heap with the new objects. With the small one of the
 * service, the objects of hundreds of waiting requests survive two collections, and then pile up in the old generation. A busy client agent
 * would gain nothing from the larger one, and need 38 MiB more.
 *
 * V8 reads the size only when it starts, and only the configuration says whether an agent is a server.
 */

const serviceFlag = '--max-semi-space-size=4';
const serverFlag = '--max-semi-space-size=16';

/** Node.js 20 lacks this function. */
const { execve } = process as { execve?(file: string, args: readonly string[], env: object): never };

/** Returns the flags of Node.js for a server that was started with `flags`. Only the size of the service is replaced, so any other is respected. */
export function flagsOfServer(flags: readonly string[]): string[] {
  return flags.map((flag) => (flag === serviceFlag ? serverFlag : flag));
}

/**
 * Replaces this process with the same command and `flagsOfServer`, or returns if those are no different. The process keeps its id, its
 * environment and its standard streams. Call it before the agent opens or prints anything.
 */
export function restartWithServerHeap(): void {
  if (!process.execArgv.includes(serviceFlag)) return;
  const args = [process.argv0, ...flagsOfServer(process.execArgv), ...process.argv.slice(1)];
  // Older versions of Node.js pass no environment by default.
  execve?.(process.execPath, args, process.env);
}
