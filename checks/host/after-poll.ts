/** Lets checks that have I/O at the same time do their next step together. */

let pending: Promise<void> | null = null;

/**
 * Resolves right after the event loop's poll phase, in which Node.js handles all sockets that are ready.
 *
 * Without this wait, each ready socket runs through all the code of its check before the next socket is
 * handled. With it, the checks run each step one after the other, while the code of that step is in the CPU's
 * caches. With 200 HTTP checks a second, this saves about a fifth of the agent's CPU time
 * (test/bench/checks).
 */
export function afterPoll(): Promise<void> {
  pending ??= new Promise((resolve) => {
    setImmediate(() => {
      pending = null;
      resolve();
    });
  });
  return pending;
}
