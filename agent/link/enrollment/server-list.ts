/**
 * The addresses at which an enrolled host looks for its servers. `rollcall enroll` and the agent keep them in
 * the file `enrollment/servers` of the data directory, one RPC address on each line. The agent reads the file
 * for each attempt, so a repeated `rollcall enroll` helps without a restart.
 */
import { isExpected } from '../../../proto/errors.ts';
import { formatAddress, parseAddress } from '../../../proto/parse/address.ts';
import type { Disk } from '../../../proto/runtime/host.ts';
import { writeFileAtomically } from '../../../proto/runtime/store/atomic-file.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { filesIn } from '../../config/enrollment-paths.ts';
import type { KnownServer } from '../servers/known-servers.ts';

/**
 * Maximum number of saved addresses. A cluster has three or five servers, and the rest of the list holds
 * servers that were replaced.
 */
const addressesMax = 16;
const defaultRpcPort = 8300;

type ListConfig = Pick<AgentConfig, 'enrollment' | 'retryJoin' | 'advertise' | 'ports' | 'server'>;

export function formatServerList(addresses: readonly string[]): string {
  return `${[...new Set(addresses)].slice(0, addressesMax).join('\n')}\n`;
}

/**
 * Reads the saved server addresses. Returns an empty list if the host is not enrolled, or the file is missing
 * or unreadable.
 */
export async function readServerList(
  disk: Pick<Disk, 'readFile'>,
  { enrollment }: Pick<AgentConfig, 'enrollment'>,
): Promise<string[]> {
  if (enrollment === null) return [];
  const bytes = await disk.readFile(filesIn(enrollment.directory).servers).catch(() => undefined);
  const lines = Buffer.from(bytes ?? []).toString();
  return (lines.match(/\S+/g) ?? []).slice(0, addressesMax);
}

/**
 * Returns the servers for the first start of the agent. Only their addresses are known. Invalid lines of the
 * file are skipped.
 */
export async function serversAtEnrollment(
  disk: Pick<Disk, 'readFile'>,
  config: Pick<AgentConfig, 'enrollment'>,
): Promise<KnownServer[]> {
  return (await readServerList(disk, config)).flatMap((text) => {
    try {
      return [{ nodeId: '', name: text, address: parseAddress(text, defaultRpcPort) }];
    } catch (error) {
      if (!isExpected(error)) throw error;
      return [];
    }
  });
}

/** Saves the server addresses. Rejects if the file cannot be written. */
export function writeServerList(disk: Disk, directory: string, addresses: readonly string[]): Promise<void> {
  const text = Buffer.from(formatServerList(addresses));
  return writeFileAtomically(disk, filesIn(directory).servers, text);
}

/**
 * Returns the RPC addresses at which this host asks to rejoin: the `known` addresses, plus the default RPC
 * port of every other host in `retry_join`, because an operator may have added a server there. A server
 * leaves out its own address.
 */
export function addressesToAsk(config: ListConfig, known: readonly string[]): string[] {
  const hosts = new Set(known.map((address) => address.slice(0, address.lastIndexOf(':'))));
  const ofJoin = config.retryJoin
    .map((text) => formatAddress({ host: parseAddress(text, 0).host, port: defaultRpcPort }))
    .filter((address) => !hosts.has(address.slice(0, address.lastIndexOf(':'))));
  const own = config.server ? formatAddress({ host: config.advertise.host, port: config.ports.server }) : '';
  return [...new Set([...known, ...ofJoin])].filter((address) => address !== own);
}
