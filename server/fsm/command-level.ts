/** The command level that all servers of the cluster have agreed on; see `proto/version.ts`. */
import { ExpectedError } from '../../proto/errors.ts';
import { commandLevels } from '../../proto/version.ts';

/** Throws PROTOCOL when the cluster uses a higher level than this server supports. `where` names the source in the error. */
export function checkLevel(level: number, where: string): void {
  const { supported } = commandLevels;
  if (level <= supported) return;
  throw new ExpectedError(
    'PROTOCOL',
    `${where} needs command level ${level}, but this server supports only ${supported}: upgrade it and start it again. No data is lost.`,
  );
}
