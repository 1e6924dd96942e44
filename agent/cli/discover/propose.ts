/** Decides for each program that listens whether it gets checks or only a comment. */
import { messageOf } from '../../../proto/errors.ts';
import { knownProgram } from './known-programs.ts';
import { proposeListening, proposeProgramChecks } from './program-checks.ts';
import type { Discovery, Section } from './proposals.ts';
import type { WebServer } from './read-sites.ts';
import { portsOf, type Server } from './servers.ts';
import { proposeWebChecks } from './web-checks.ts';

type Found = Server | WebServer;

const forwarders = /^(docker-proxy|dockerd|conmon|rootlessport|rootlesskit|slirp4netns|pasta)/;
const ofContainer = `No check: it forwards to a container. A \`container\` check passes while the program
there is frozen, unless the image has a HEALTHCHECK. Write an \`http\` check if the port serves HTTP.`;
const ofPhp = 'Not tried: only a check of a page that PHP renders covers it. Add one if there is none.';

/** Adds a section for each server to the file of `discovery`, and an entry to its summary. */
export async function proposeChecks(discovery: Discovery, found: readonly Found[]) {
  const { file } = discovery;
  // Docker has a process for each IP family.
  const distinct = new Map(found.filter(isWorthASection).map((server) => [headingOf(server), server]));
  // The check of a site depends on that of the program behind it, which must have its id by then.
  const rank = (its: Found) => ('sites' in its ? (its.program === 'nginx' ? 3 : 2) : its.isPersonal ? 1 : 0);
  const servers = [...distinct.values()].sort((a, b) => rank(a) - rank(b));
  for (const server of servers) {
    const own = nameOf(server);
    const others = servers.filter((other) => other !== server && !other.isPersonal);
    const name = others.some((other) => nameOf(other) === own) ? own + placeOf(server) : own;
    file.heading(headingOf(server));
    const check = await proposeFor({ ...discovery, server, name, others }).catch(
      (error) => void file.note(`This section is incomplete: ${messageOf(error)}`),
    );
    const isUnknown = !isKnown(server) && !server.isPersonal && portsOf(server).length > 0;
    const shown = isKnown(server) && check !== undefined ? name : own + placeOf(server);
    file.summary.set(server, { name: shown, check, isUnknown, ...(!check && { coverage: 'none' }) });
  }
}

/** Returns the id of the program's own check, if it has one. */
async function proposeFor(section: Section<Found>): Promise<string | undefined> {
  const { file, server } = section;
  const program = knownProgram(server);
  if (server.name === '') return void file.note('Not tried: the programs of these ports cannot be seen.');
  if (forwarders.test(server.name)) return void file.note(ofContainer);
  if (server.isPersonal) return void file.note('Not tried: it belongs to a user, not to a system service.');
  if ('sites' in server) return proposeWebChecks({ ...section, server });
  if (program !== undefined) return proposeProgramChecks(section, program);
  return portsOf(server).length > 0 ? proposeListening(section) : void file.note(ofPhp);
}

const isKnown = (server: Found) => 'sites' in server || knownProgram(server) !== undefined;

/** Many parts of the system have only Unix sockets. */
function isWorthASection(server: Found): boolean {
  const isNamed = portsOf(server).length > 0 || isKnown(server) || server.name.startsWith('php-fpm');
  return isNamed && server.unit !== 'rollcall.service';
}

/** The name of a process may not say what it serves, so the unit comes first, as in `shop (gunicorn)`. */
function nameOf(server: Found): string {
  const known = 'sites' in server ? server.program : knownProgram(server)?.name;
  const plain = (text: string) => text.replaceAll(/[^\w.@-]/g, '_');
  const [name, unit] = [plain(server.name) || 'unknown', plain(server.unit.replace(/\.service$/, ''))];
  if (known !== undefined || !server.isEnabled || name.includes(unit)) return known ?? name;
  return unit.includes(name) ? unit : `${unit} (${name})`;
}

function placeOf(server: Found, ports = portsOf(server).slice(0, 1)): string {
  const place = ports.length > 0 ? `port ${ports.join(', ')}` : server.unixSockets[0];
  return place === undefined ? '' : ` at ${place}`;
}

function headingOf(server: Found): string {
  const { name, unit, user } = server;
  const owner = [unit, user && `user ${user}`].filter(Boolean).join(', ');
  const shown = knownProgram(server)?.name ?? (name || 'unknown');
  return `${shown}${owner && ` (${owner})`}${placeOf(server, portsOf(server))}`;
}
