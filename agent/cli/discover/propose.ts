/** Decides for each program that listens whether it gets checks or only a comment. */
import { formatAddress } from '../../../proto/text/address.ts';
import { knownProgram, proposeProgramChecks } from './program-checks.ts';
import type { Discovery } from './proposals.ts';
import { webServerName } from './read-sites.ts';
import type { Server } from './servers.ts';
import type { Site } from './site-lists.ts';
import { proposeWebChecks } from './web-checks.ts';

const forwarders = /^(docker-proxy|conmon|rootlessport|rootlesskit|slirp4netns|pasta)/;

/** Adds to the file of `discovery`. `sites` has the sites of each web server, or why they are unknown. */
export async function proposeChecks(
  discovery: Discovery,
  servers: readonly Server[],
  sites: ReadonlyMap<Server, readonly Site[] | string>,
): Promise<void> {
  const { file } = discovery;
  const others: Server[] = [];
  for (const server of servers) {
    const [web, program] = [webServerName(server), knownProgram(server)];
    if (web !== undefined || program !== undefined) file.heading(describe(server));
    if (web !== undefined) await proposeWebChecks(discovery, web, server, sites.get(server) ?? []);
    else if (program !== undefined) await proposeProgramChecks(discovery, program, server);
    else if (isWorthNaming(server)) others.push(server);
  }
  if (others.length > 0) file.heading('Not tried');
  for (const server of others) file.note(`${describe(server)}: ${whyNotTried(server)}`);
}

function isWorthNaming({ name, unit, listeners }: Server): boolean {
  return unit !== 'rollcall.service' && (listeners.length > 0 || name.startsWith('php-fpm'));
}

function whyNotTried({ name }: Server): string {
  if (name === '') return 'the programs of these ports cannot be seen.';
  if (name.startsWith('php-fpm')) return 'the checks of its sites cover it.';
  if (forwarders.test(name)) return 'forwarded to a container, which a check with `container: "*"` watches.';
  return 'rollcall does not know how to ask this program, and a tcp check would pass while it is frozen.';
}

function describe({ name, unit, listeners, unixSockets }: Server): string {
  const places = listeners.length > 0 ? listeners.map(formatAddress) : unixSockets.slice(0, 1);
  return `${name || 'unknown'}${unit && ` (${unit})`} at ${places.join(', ')}`;
}
