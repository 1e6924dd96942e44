/** Decides for each program that listens whether it gets checks or only a comment. */
import { knownProgram } from './known-programs.ts';
import { proposeProgramChecks } from './program-checks.ts';
import type { Discovery } from './proposals.ts';
import type { WebServer } from './read-sites.ts';
import { portsOf, type Server } from './servers.ts';
import { proposeWebChecks } from './web-checks.ts';

const forwarders = /^(docker-proxy|conmon|rootlessport|rootlesskit|slirp4netns|pasta)/;

/** Adds a section for each server to the file of `discovery`. */
export async function proposeChecks(discovery: Discovery, servers: readonly (Server | WebServer)[]) {
  for (const server of servers) {
    const { name, unit } = server;
    const [program, ports] = [knownProgram(server), portsOf(server)];
    // Many parts of the system have only Unix sockets.
    const isNamed = ports.length > 0 || program || 'sites' in server || name.startsWith('php-fpm');
    if (!isNamed || unit === 'rollcall.service') continue;
    const place = ports.length > 0 ? `port ${ports.join(', ')}` : server.unixSockets[0];
    discovery.file.heading(`${program?.name ?? (name || 'unknown')}${unit && ` (${unit})`} at ${place}`);
    if (server.isOfLogin && server.uid !== 0)
      discovery.file.note('Not tried: it runs in a login session, and not as a service.');
    else if ('sites' in server) await proposeWebChecks(discovery, server);
    else if (program !== undefined) await proposeProgramChecks(discovery, program, server);
    else discovery.file.note(`Not tried: ${whyNotTried(name)}`);
  }
}

function whyNotTried(name: string): string {
  if (name === '') return 'the programs of these ports cannot be seen.';
  if (name.startsWith('php-fpm'))
    return 'only a check of a page that PHP renders covers it. Add one if there is none.';
  if (forwarders.test(name)) return 'it forwards to a container. Watch that with a `container` check.';
  return 'rollcall does not know how to ask this program, and a tcp check would pass while it is frozen.';
}
