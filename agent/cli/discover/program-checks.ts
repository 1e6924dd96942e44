/** Proposes the checks of one of the known programs: a script, and its certificates. */
import { dirname, extname } from 'node:path';
import { proposeCertificates, type Served } from './certificates.ts';
import { findScript } from './existing-checks.ts';
import type { Program } from './known-programs.ts';
import { type Discovery, firstPassing } from './proposals.ts';
import { addressesOf, portsOf, type Server } from './servers.ts';

const tlsPorts = [465, 993, 995];
const portIn = (socket: string) => extname(socket).slice(1);
const scriptKeys = { warning_exit_codes: [], timeout: '10s' };

export async function proposeProgramChecks(discovery: Discovery, program: Program, server: Server) {
  const atPorts = portsOf(server).map((port) => certificateAt(discovery, program, server, port));
  const served = (await Promise.all(atPorts)).flat();
  if (program.prefersTls && (await proposeCertificates(discovery, program.name, served))) return;
  const parent = await proposeScript(discovery, program, server);
  if (!program.prefersTls) await proposeCertificates(discovery, program.name, served, parent);
}

/** Returns the id of the script that checks the program, if there is one. */
async function proposeScript(discovery: Discovery, program: Program, server: Server) {
  const { probes, existing, allowsScripts, file } = discovery;
  const { name, atPort = [], atSocket = [], interval, comments } = program;
  const check = findScript(existing, program, server);
  if (check !== undefined) return file.covered(name, check);
  if (!allowsScripts) return void file.note('It needs a script, but enable_local_script_checks is false.');
  const filled = (lines: readonly string[][], values: Record<string, string>) =>
    lines.map((line) => ({ args: line.map((arg) => values[arg] ?? arg), ...scriptKeys }));
  // The paths of a container may belong to another server on this host. MySQL's X socket has another
  // protocol.
  const sockets = server.unixSockets.filter((path) => !server.isInContainer && !path.includes('mysqlx'));
  const { keys, firstFailure } = await firstPassing(probes, [
    ...addressesOf(server).flatMap(({ host, port }) => filled(atPort, { HOST: host, PORT: String(port) })),
    ...sockets.flatMap((SOCKET) => filled(atSocket, { SOCKET, DIR: dirname(SOCKET), PORT: portIn(SOCKET) })),
  ]);
  if (keys !== undefined) return file.add({ name, keys, interval, comments });
  return void file.note(`No check has passed: ${firstFailure || 'it has no socket that is safe to ask.'}`);
}

async function certificateAt({ probes }: Discovery, { tls = [] }: Program, server: Server, port: number) {
  for (const starttls of tlsPorts.includes(port) && tls.includes(undefined) ? [undefined] : tls)
    for (const target of addressesOf(server, port)) {
      const certificate = await probes.certificate(target, '', starttls);
      // With one of its names, the check can verify the certificate.
      if (certificate)
        return [...certificate.names, ''].map((name): Served => ({ certificate, target, name, starttls }));
    }
  return [];
}
