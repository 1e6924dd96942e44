/** The command `rollcall` of a built checkout. */
import { join } from 'node:path';
import { launcherFlagsOf, mallocEnvOfService, ownCheckout } from './service-flags.ts';

const main = 'dist/agent/cli/main.js';

/** `agent/cli/main.ts`, compiled by `npm run build`. */
export const program = join(ownCheckout, main);

/** With the variables and the flags of Node.js that the packages give an agent. */
export function packagedCommand(
  checkout = ownCheckout,
  nodeFlags: readonly string[] = [],
  node = process.execPath,
): string[] {
  const variables = Object.entries(mallocEnvOfService(checkout)).map((pair) => pair.join('='));
  return ['env', ...variables, node, ...launcherFlagsOf(checkout), ...nodeFlags, join(checkout, main)];
}
