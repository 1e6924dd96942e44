/** Finds the programs that listen on this host, in the files of `/proc`. It opens no connection. */
import { readFile, readlink } from 'node:fs/promises';
import { isIPv4, SocketAddress } from 'node:net';
import { endianness } from 'node:os';
import { unmapIPv4 } from '../../../proto/parse/address.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { isSystemUser } from '../../../proto/runtime/linux.ts';
import { namesIn } from '../validate/service-unit.ts';
import { outputOf } from './output-of.ts';
import { isOfUserOrSystem } from './owners.ts';

/** The main process of a program that listens, with the sockets of all its processes. */
export interface Server {
  /** The kernel's name of the process, such as `nginx`. It is '' for the sockets whose process is hidden. */
  readonly name: string;
  readonly pid: number;
  /** NaN if the process cannot be read. */
  readonly uid: number;
  readonly gid: number;
  readonly executable: string;
  /** The words of the command line, separated by spaces. */
  readonly commandLine: string;
  /** The service of systemd, or ''. */
  readonly unit: string;
  readonly isInContainer: boolean;
  /** The name of its user, unless that is root. */
  readonly user?: string | undefined;
  /** Whether any user could have started the program, which is then no service of the system. */
  readonly isPersonal?: boolean;
  /** Whether systemd starts its service or socket at each boot. */
  readonly isEnabled?: boolean;
  /** Whether it is a MySQL with `connection_control`, which delays each connection without a login. */
  readonly delaysLogins?: boolean;
  /** The TCP sockets, IPv4 first. `0.0.0.0` and `::` stand for all addresses. */
  readonly listeners: Endpoint[];
  readonly unixSockets: string[];
}

/** The control groups in which users run their own programs: sessions, their own services, and jobs. */
const groupsOfUsers =
  /\/user-[1-9]\d*\.slice\/|\/(crond?|cronie|anacron|atd|sshd?(@.*)?|dropbear|tailscaled)\.service$/m;
/** A supervisor such as PM2 has the same executable as each of its applications. */
const interpreters = /\/(node|python|ruby|java|perl)[^/]*$/;

const textOf = (path: string) => readFile(path, 'utf8').catch(() => '');
const targetOf = (path: string) => readlink(path).catch(() => '');
const rowsOf = (text: string) => text.split('\n').map((line) => line.trim().split(/\s+/));

/**
 * Returns the servers of this network namespace, ordered by their first port. A socket that only systemd
 * holds gets the name of its unit in `socketUnits`, which is the output of `systemctl list-sockets`.
 */
export async function findServers(socketUnits: string): Promise<Server[]> {
  const sockets = await listeningSockets();
  const holders = await holdersOf(sockets);
  const servers = new Map<string, Server>();
  const endpoints = [...sockets.values()].filter((socket): socket is Endpoint => !Array.isArray(socket));
  const ipv4Ports = new Set(endpoints.filter(({ host }) => isIPv4(host)).map(({ port }) => port));
  for (const [link, socket] of sockets) {
    const found = await mainProcessOf(holders.get(link) ?? 0, link);
    const isOfUnit = ([address = '']: string[]) =>
      !Array.isArray(socket) && address.endsWith(`:${socket.port}`);
    const name = (found.pid === 1 && rowsOf(socketUnits).find(isOfUnit)?.[1]) || found.name;
    const server = servers.getOrInsert(`${found.pid} ${name}`, { ...found, name });
    if (Array.isArray(socket)) server.unixSockets.push(...(await ownPath(socket, server)));
    // A socket at `::` usually takes IPv4 too, and the host may have no address `::1`.
    else if (socket.host === '::' && !ipv4Ports.has(socket.port))
      server.listeners.push({ ...socket, host: '0.0.0.0' }, socket);
    else server.listeners.push(socket);
  }
  const firstPort = (server: Server) => portsOf(server)[0] ?? 65_536;
  const all: Server[] = [];
  for (const server of servers.values()) all.push(await withOwner(server, socketUnits));
  return all.sort((a, b) => firstPort(a) - firstPort(b));
}

async function withOwner(server: Server, socketUnits: string): Promise<Server> {
  const { pid, uid, name, unit } = server;
  const sockets = rowsOf(socketUnits).flatMap((row) => (row.at(-1) === unit && row.at(-2)) || []);
  const units = pid === 1 ? [name] : [unit, ...sockets];
  const args = ['show', '--property=UnitFileState,WantedBy,MainPID', '--', ...units];
  const state = units[0] === '' ? '' : await outputOf('systemctl', args).catch(() => '');
  // sshd itself is in the control group of its sessions.
  const isMain = uid === 0 && state.split('\n').includes(`MainPID=${pid}`);
  const isOfUsers = !isMain && groupsOfUsers.test(await textOf(`/proc/${pid}/cgroup`));
  // A generated unit, such as that of an init script, has no state `enabled`.
  const isEnabled = !isOfUsers && /^(UnitFileState=enabled|WantedBy=.*\.target)/m.test(state);
  const isService = isEnabled || (!isOfUsers && (isSystemUser(uid) || uid === process.getuid?.()));
  const account = (await textOf('/etc/passwd')).split('\n').find((line) => line.split(':')[2] === `${uid}`);
  const user = uid > 0 ? (account?.split(':')[0] ?? `${uid}`) : undefined;
  return { ...server, user, isEnabled, isPersonal: uid > 0 && !isService };
}

/** A line break in the name of any user's socket looks like a further row, with any inode and any path. */
async function ownPath(claimed: readonly string[], { uid }: Server): Promise<string[]> {
  const own: string[] = [];
  for (const path of new Set(claimed)) if (await isOfUserOrSystem(path, uid)) own.push(path);
  return own.length === 1 ? own : [];
}

/** Returns the address or paths of each listening socket, by the target of its links in `/proc/PID/fd`. */
async function listeningSockets(): Promise<Map<string, Endpoint | string[]>> {
  const sockets = new Map<string, Endpoint | string[]>();
  for (const file of ['tcp', 'tcp6'])
    for (const row of rowsOf(await textOf(`/proc/net/${file}`)))
      if (row[3] === '0A') sockets.set(`socket:[${row[9]}]`, endpointOf(row[1]!));
  // The flag 00010000 marks a socket that accepts connections. Only plain paths may become arguments.
  for (const row of rowsOf(await textOf('/proc/net/unix')))
    if (row[3] === '00010000' && row.length === 8 && /^\/[\w./@-]+$/.test(row[7]!)) {
      const paths = sockets.get(`socket:[${row[6]}]`) ?? [];
      if (Array.isArray(paths)) sockets.set(`socket:[${row[6]}]`, [...paths, row[7]!]);
    }
  return sockets;
}

/** Decodes an address such as `0100007F:0050`, whose words of 32 bits are in the byte order of the host. */
function endpointOf(text: string): Endpoint {
  const [hex = '', port = ''] = text.split(':');
  const bytes = Buffer.from(hex, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  const ipv6 = () => bytes.toString('hex').replace(/.{4}(?!$)/g, '$&:');
  const host =
    bytes.length === 4 ? bytes.join('.') : new SocketAddress({ address: ipv6(), family: 'ipv6' }).address;
  return { host: unmapIPv4(host), port: Number.parseInt(port, 16) };
}

/** Returns a process for each socket. systemd keeps the sockets that it passes on, so it comes last. */
async function holdersOf(sockets: ReadonlyMap<string, unknown>): Promise<Map<string, number>> {
  const pids = (await namesIn('/proc')).map(Number).filter((pid) => pid > 1);
  const holders = new Map<string, number>();
  for (const pid of [...pids.sort((a, b) => a - b), 1])
    for (const descriptor of await namesIn(`/proc/${pid}/fd`)) {
      if (holders.size === sockets.size) return holders;
      const link = await targetOf(`/proc/${pid}/fd/${descriptor}`);
      if (sockets.has(link) && !holders.has(link)) holders.set(link, pid);
    }
  return holders;
}

/**
 * Describes the process, or its oldest ancestor that is the same program or the master of a mail server. The
 * texts are empty for a process that cannot be read.
 */
async function mainProcessOf(pid: number, socketLink: string): Promise<Server> {
  const status = await textOf(`/proc/${pid}/status`);
  // A process chooses its own name. The kernel escapes only the line feed in it, so nothing else ends a line.
  const field = (key: string) => new RegExp(`(?:^|\\n)${key}:\\s*(\\S*)`).exec(status)?.[1] ?? '';
  const cgroup = await textOf(`/proc/${pid}/cgroup`);
  const executableOf = async (of: number) => (await targetOf(`/proc/${of}/exe`)).replace(/ \(deleted\)$/, '');
  const parent = Number(field('PPid'));
  const [executable, ofParent] = [await executableOf(pid), await executableOf(parent)];
  const commandLine = (await textOf(`/proc/${pid}/cmdline`)).replaceAll('\0', ' ').trim();
  // A session of sshd listens on the ports that its user forwards, which lead to other programs.
  const isSame = ofParent === executable && executable !== '' && field('Name') !== 'sshd';
  // Any user can run the program of a service below that service, for example cron in a cron job.
  const isSameUser = /\nUid:\s*(\d+)/.exec(await textOf(`/proc/${parent}/status`))?.[1] === field('Uid');
  const isWorker =
    isSame && ((isSameUser && !interpreters.test(executable)) || (await holds(parent, socketLink)));
  if (parent > 1 && (isWorker || /\/(dovecot|postfix\/(sbin\/)?master)$/.test(ofParent)))
    return mainProcessOf(parent, socketLink);
  return {
    name: field('Name'),
    pid,
    uid: Number.parseInt(field('Uid'), 10),
    gid: Number.parseInt(field('Gid'), 10),
    executable,
    commandLine,
    unit: /\/([^/\n]+\.service)(\/[^/\n]*)?$/m.exec(cgroup)?.[1] ?? '',
    delaysLogins: field('Name') === 'mysqld' && /connection_control/.test(await textOf(`/proc/${pid}/maps`)),
    isInContainer: (await targetOf(`/proc/${pid}/ns/pid`)) !== (await targetOf('/proc/self/ns/pid')),
    listeners: [],
    unixSockets: [],
  };
}

async function holds(pid: number, socketLink: string): Promise<boolean> {
  for (const descriptor of await namesIn(`/proc/${pid}/fd`))
    if ((await targetOf(`/proc/${pid}/fd/${descriptor}`)) === socketLink) return true;
  return false;
}

/** Returns the ports of a server, each only once. */
export function portsOf({ listeners }: Server): number[] {
  return [...new Set(listeners.map(({ port }) => port))].sort((a, b) => a - b);
}

/** Returns the addresses at which this host reaches the server, at one port or at all, IPv4 first. */
export function addressesOf(server: Server, onlyPort?: number): Endpoint[] {
  return (onlyPort === undefined ? portsOf(server) : [onlyPort]).flatMap((port) => {
    const hosts = server.listeners.filter((each) => each.port === port).map(({ host }) => reachable(host));
    return [...new Set(hosts)].map((host) => ({ host, port }));
  });
}

/** Replaces an address that stands for all addresses with the loopback address of its family. */
export function reachable(host: string): string {
  return host === '0.0.0.0' ? '127.0.0.1' : host === '::' ? '::1' : host;
}
