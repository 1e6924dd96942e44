/**
 * Examines the port on which a server accepts remote agents, by connecting to it as a host that wants to
 * enroll.
 */
import { fingerprintOf } from '../../../proto/enrollment/join-token.ts';
import { RemoteDialError } from '../../../proto/remote/network.ts';
import { critical, passing, type Result, skipped, warning } from '../../../proto/schema/doctor-finding.ts';
import { formatAddress, isUnspecified } from '../../../proto/text/address.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { readTlsMaterial } from '../../config/sources/certificate-files.ts';
import type { ReadText } from '../../config/sources/files.ts';

const timeoutMs = 10_000;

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
    tryToConnect(url, ca),
  ]);
  if (ofPort !== null)
    return [critical(`The remote port does not accept connections: ${ofPort.message}.`, '')];
  if (ofUrl === null) return [passing(`The remote port is open, and ${url} leads to this cluster.`)];
  // This is no proof of a fault, because many routers do not lead their own hosts to their public address.
  return [
    warning(
      `The remote port is open, but this server ${ofUrl.message}.`,
      'If that URL works only from outside, run `rollcall doctor` on a remote host instead.',
    ),
  ];
}

/** Returns null if a remote port of the cluster with this CA answers at the URL. */
async function tryToConnect(url: string, ca: string): Promise<RemoteDialError | null> {
  const { RemoteDialer } = await import('../../../proto/remote/dialer.ts');
  const credentials = { ca, caFingerprint: fingerprintOf(ca) };
  try {
    const stream = await new RemoteDialer(null).dialEnrollment(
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
