/** The words for a host that has left, which the command line, the web page and notifications share. */

/**
 * Returns the words that follow the name of the host. If the shutdown `isUnconfirmed`, the host may have
 * crashed instead.
 */
export function shutdownText(isUnconfirmed = false): string {
  return isUnconfirmed ? 'was reported as shut down (unconfirmed)' : 'was shut down';
}
