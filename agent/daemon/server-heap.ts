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
const { execve } = process as { execve?(file: string, args: readonly string[]): never };

/**
 * Replaces this process with the same command and the flag of a server. The process keeps its id, its environment and its standard streams.
 * Returns if the process does not have the flag of the service, so any other size is respected. Call it before the agent opens or prints
 * anything.
 */
export function restartWithServerHeap(): void {
  if (!process.execArgv.includes(serviceFlag)) return;
  const flags = process.execArgv.map((flag) => (flag === serviceFlag ? serverFlag : flag));
  execve?.(process.execPath, [process.argv0, ...flags, ...process.argv.slice(1)]);
}
