/**
 * Keeps an exception from ending the process. Any member can send gossip, so a bug that a message triggers
 * could stop all agents.
 */

/** Returns the result of `run`, or undefined if an exception was caught. */
export type ErrorGuard = <Result>(run: () => Result) => Result | undefined;

/**
 * Returns a guard that passes exceptions to `onError`. Without `onError` nothing is caught, so that tests and
 * simulations fail.
 */
export function errorGuard(onError?: (error: unknown) => void): ErrorGuard {
  if (onError === undefined) return (run) => run();
  return (run) => {
    try {
      return run();
    } catch (error) {
      onError(error);
      return undefined;
    }
  };
}
