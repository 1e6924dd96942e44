/** Proposes the checks of a program that is no web server: its own check, and those of its certificates. */
import { formatAddress } from '../../../proto/parse/address.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { proposeCertificates, type Served } from './certificates.ts';
import { findPortCheck, findScript } from './existing-checks.ts';
import type { Program, Script } from './known-programs.ts';
import type { CheckKeys } from './probes.ts';
import { firstPassing, type Proposal, type Section } from './proposals.ts';
import { addressesOf, portsOf, type Server } from './servers.ts';

const tlsPorts = [465, 993, 995];
/** From here on, the kernel gives out ports to programs that ask for any, so they change at each start. */
const firstRandomPort = 32_768;
const handshakeKeys = { tcp_use_tls: true, tls_skip_verify: true };

/** Returns the id of the program's own check, if it has one. */
export async function proposeProgramChecks(section: Section, program: Program) {
  const atPorts = portsOf(section.server).map((port) => certificateAt(section, program, port));
  const served = (await Promise.all(atPorts)).flat();
  const parent = (await proposeAnswer(section, program)) ?? proposeListening(section);
  await proposeCertificates(section, program.name, served, parent);
  return parent;
}

/** Proposes the check for a program that cannot be asked, and returns its id if there is one. */
export function proposeListening({ existing, file, server, name, others }: Section) {
  const check = findPortCheck(existing, server);
  const fixed = portsOf(server).filter((port) => port < firstRandomPort);
  if (check === undefined && fixed.length === 0)
    return void file.note(`No check: it has no TCP port below ${firstRandomPort}, and others may be random.`);
  // For example, Unbound and systemd-resolved both listen at port 53.
  const port = fixed.find((each) => !others.flatMap(portsOf).includes(each));
  if (check === undefined && port === undefined)
    return void file.note(`No check: another program listens at port ${fixed[0]} too, and would pass it.`);
  if (check === undefined && !server.isEnabled)
    return void file.note(
      `No check: no enabled unit starts it. If it must run, write \`listening: ${port}\`.`,
    );
  if (check?.spec.type !== 'http') file.summary.set(server, { coverage: 'port' });
  if (check !== undefined) return file.covered(name, check);
  const comments = ['This makes no connection. It passes while the program is frozen.'];
  return file.add({ name, keys: { listening: port, listening_uid: server.uid }, comments, rootOf: server });
}

/** Proposes a check that needs an answer of the program, and returns its id if there is one. */
async function proposeAnswer(section: Section, program: Program) {
  const { probes, existing, allowsScripts, file, server, name } = section;
  const answered = existing.filter(({ spec }) => spec.type === 'tcp' && (spec.tls || spec.expect));
  const check = findScript(existing, program, server) ?? findPortCheck(answered, server);
  if (check !== undefined) return file.covered(name, check);
  const candidates = new Map<CheckKeys, Pick<Proposal, 'interval' | 'comments'>>();
  const { dialogue, interval } = program;
  for (const address of dialogue ? plainAddressesOf(server) : [])
    candidates.set({ tcp: formatAddress(address), ...dialogue }, { interval });
  const lacksScripts = !allowsScripts && candidates.size === 0 && program.scripts.length > 0;
  if (lacksScripts) file.note('It needs a script, but enable_local_script_checks is false.');
  for (const script of allowsScripts ? program.scripts : [])
    for (const values of placesOf(script, server)) {
      const keysOf = (line: string[]) => ({ args: line.map((arg) => values[arg] ?? arg), timeout: '10s' });
      if (script.onlyIf && (await probes.run(keysOf(script.onlyIf))).status !== 'passing') continue;
      candidates.set(keysOf(script.args), script);
    }
  // A mail server may have only ports with TLS from the start.
  for (const address of addressesOf(server).filter(({ port }) => tlsPorts.includes(port)))
    candidates.set({ tcp: formatAddress(address), ...handshakeKeys, ...dialogue }, { interval });
  const { keys, firstFailure } = await firstPassing(probes, [...candidates.keys()]);
  if (keys !== undefined) return file.add({ ...candidates.get(keys), name, keys, rootOf: server });
  const why = server.delaysLogins ? 'each run is a failed login for connection_control' : 'no socket is safe';
  return lacksScripts ? undefined : void file.note(`It cannot be asked: ${firstFailure || why}`);
}

function plainAddressesOf(server: Server): Endpoint[] {
  return addressesOf(server).filter(({ port }) => !tlsPorts.includes(port));
}

/** Returns the values for the script's command line, for each address or socket at which to try it. */
function placesOf({ args, suits = () => true }: Script, server: Server): Record<string, string>[] {
  if (!args.includes('SOCKET'))
    return plainAddressesOf(server).map(({ host, port }) => ({ HOST: host, PORT: String(port) }));
  // The paths of a container may belong to another server on this host.
  const sockets = server.isInContainer ? [] : server.unixSockets;
  return sockets.filter((socket) => suits(socket, server)).map((SOCKET) => ({ SOCKET }));
}

async function certificateAt({ probes, server }: Section, { tls = [] }: Program, port: number) {
  for (const starttls of tlsPorts.includes(port) && tls.includes(undefined) ? [undefined] : tls)
    for (const target of addressesOf(server, port)) {
      const certificate = await probes.certificate(target, '', starttls);
      // With one of its names, the check can verify the certificate.
      if (certificate)
        return [...certificate.names, ''].map((name): Served => ({ certificate, target, name, starttls }));
    }
  return [];
}
