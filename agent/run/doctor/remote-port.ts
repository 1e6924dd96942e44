/**
 * Examines the port on which a server accepts remote agents, by connecting to it as a host that wants to
 * enroll.
 */

import { lookup } from 'node:dns/promises';
import { fingerprintOf } from '../../../proto/enrollment/join-token.ts';
import { formatAddress, isUnspecified } from '../../../proto/parse/address.ts';
import type { Lookup } from '../../../proto/remote/names.ts';
import { RemoteDialError } from '../../../proto/remote/network.ts';
import { endpointOf } from '../../../proto/remote/url.ts';
import { critical, passing, type Result, skipped, warning } from '../../../proto/schema/doctor-finding.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { readTlsMaterial } from '../../config/sources/certificate-files.ts';
import type { ReadText } from '../../config/sources/files.ts';

const timeoutMs = 10_000;
const addressesMax = 16;
/** A failure proves no fault, because many routers do not lead their own hosts to their public address. */
const testFromOutside =
  'If that URL works only from outside, run `rollcall doctor` on a remote host instead.';

/** `config` must be that of a server with `ports.remote`. Rejects if the certificate files cannot be read. */
export async function examineRemotePort(
  config: AgentConfig,
  isAgentRunning: boolean,
  read: ReadText,
): Promise<Result[]> {
  const { ports, remoteHosts, remoteAdvertiseUrl: url } = config;
  if (url === null) {
    const message =
      'remote.advertise_url is not set, so join tokens and remote agents do not learn of this server.';
    return [warning(message, 'Set it to the URL at which remote hosts reach ports.remote.')];
  }
  if (!isAgentRunning) return [skipped('Needs a running agent.')];
  const { ca } = await readTlsMaterial(config.tls!, config.datacenter, read);
  const host = remoteHosts[0]!;
  const local = formatAddress({ host: isUnspecified(host) ? '127.0.0.1' : host, port: ports.remote });
  const [ofPort, ofUrl] = await Promise.all([
    // With port 0, the system has chosen the port.
    ports.remote === 0 ? null : tryToConnect(`http://${local}`, ca),
    examineUrl(url, ca),
  ]);
  if (ofPort !== null)
    return [critical(`The remote port does not accept connections: ${ofPort.message}.`, '')];
  return ofUrl;
}

/** Tries each address of the URL, because a remote host with only IPv4 or only IPv6 cannot use the others. */
export async function examineUrl(
  url: string,
  ca: string,
  find: Lookup = (name) => lookup(name, { all: true }),
): Promise<Result[]> {
  const { host } = endpointOf(new URL(url));
  const addresses = await find(host).catch(() => []);
  if (addresses.length === 0)
    return [
      warning(
        `The remote port is open, but the DNS lookup of ${host} failed, so this server cannot connect to ${url}.`,
        `Check the name. ${testFromOutside}`,
      ),
    ];
  const tried = await Promise.all(
    addresses
      .slice(0, addressesMax)
      .map(async (each) => ({ ...each, error: await tryToConnect(url, ca, async () => [each]) })),
  );
  const working = tried.flatMap(({ address, error }) => (error === null ? address : []));
  if (working.length === 0) {
    const { error } = tried.find((each) => !each.error!.lacksRoute) ?? tried[0]!;
    return [warning(`The remote port is open, but this server ${error!.message}.`, testFromOutside)];
  }
  const problems = tried.flatMap(({ address, family, error }) => {
    if (error === null) return [];
    if (error.lacksRoute)
      return skipped(
        `The IPv${family} address ${address} of ${url} was not tested, because this server has no route to it.`,
      );
    return warning(
      `At the IPv${family} address ${address}, this server ${error.message}.`,
      `Let \`addresses.remote\` or the reverse proxy listen on that address, or remove the address from DNS. ${testFromOutside}`,
    );
  });
  const where = problems.length === 0 ? '' : ` at ${working.join(', ')}`;
  return [passing(`The remote port is open, and ${url} leads to this cluster${where}.`), ...problems];
}

/** Returns null if a remote port of the cluster with this CA answers at the URL. */
async function tryToConnect(url: string, ca: string, find?: Lookup): Promise<RemoteDialError | null> {
  const { RemoteDialer } = await import('../../../proto/remote/dialer.ts');
  const { Names } = await import('../../../proto/remote/names.ts');
  const credentials = { ca, caFingerprint: fingerprintOf(ca) };
  try {
    const stream = await new RemoteDialer(null, new Names(find)).dialEnrollment(
      url,
      credentials,
      AbortSignal.timeout(timeoutMs),
    );
    stream.destroy();
    return null;
  } catch (error) {
    if (error instanceof RemoteDialError) return error;
    throw error;
  }
}
