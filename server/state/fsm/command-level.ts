/**
 * Checks the cluster's command level, a version number that determines which Raft commands the servers may
 * use. See `proto/version.ts`.
 */
import { ExpectedError } from '../../../proto/errors.ts';
import { commandLevels } from '../../../proto/version.ts';

/**
 * Throws VERSION_TOO_OLD if the cluster's command level (the version of its set of Raft commands) is higher
 * than this server supports. `where` tells the error message where the level was found.
 */
export function checkLevel(level: number, where: string): void {
  const { supported } = commandLevels;
  if (level <= supported) return;
  throw new ExpectedError(
    'VERSION_TOO_OLD',
    `the cluster has finalized an upgrade to a newer version of rollcall (${where} needs command level ${level}, and this server supports ${supported}): upgrade it and start it again. No data is lost.`,
  );
}
