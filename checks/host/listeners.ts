/**
 * Reads from /proc/net how many connections wait at each listening socket. A connection waits from the end of
 * its handshake until the program accepts it. The formats are those of proc_net(5).
 */

import { closeSync, createReadStream, openSync, readSync } from 'node:fs';
import type { Listener } from '../../proto/runtime/check-host.ts';
import { atEnd } from '../../proto/runtime/closing.ts';

/** The groups are the port, the length of the queue, the user and the inode. */
const tcpListener = /:(\w{4}) \w+:\w{4} 0A \w+:(\w+) \S+ \w+ +(\d+) +\d+ (\d+)/g;
/** An established or half-closed connection without an inode. The groups are the port and the client. */
const tcpWaiting = /:(\w{4}) (\w+:\w{4}) 0[18] \S+ \S+ \w+ +\d+ +\d+ 0 /g;
const tcpConnection = /:\w{4} \w+:\w{4} 0[^A] /;
/** The groups are the connections that have arrived since the boot, and those that are open, over IPv4 and IPv6. */
const tcpCounters = /^Tcp:(?: -?\d+){5} (\d+) \d+ \d+ (\d+)/m;
/** Beside more connections than this, empty queues are read only in every fourth run. */
const manyConnections = 5_000;
const unixListener = / 00010000 \w{4} 01 +(\d+) (.+)/g;
const unixWaiting = / 00000000 \w{4} 02 +0 (.+)/g;

/**
 * Returns a function that lists the listeners in `folder`, which is /proc/net or that of another process. The
 * function throws if the folder has no table of TCP sockets.
 */
export function listenersReader(folder: string): () => Listener[] {
  let tcp: Listener[] = [];
  let lastOpens: string | undefined;
  let runsToSkip = 0;
  return () => {
    // To read a TCP table, the kernel walks through the hash table of all connections. That takes 2 ms on an idle host
    // with 24 GiB, and 12 ms beside 40,000 sockets. Empty queues are still empty if no connection has arrived.
    const [, opens, established] = tcpCounters.exec(readIfPresent(`${folder}/snmp`)) ?? [];
    const isDue = runsToSkip-- <= 0 && (opens === undefined || opens !== lastOpens);
    if (isDue || tcp.some(({ waiting }) => waiting > 0)) {
      tcp = tcpListeners(folder);
      lastOpens = opens;
      runsToSkip = Number(established) > manyConnections ? 3 : 0;
    }
    return [...tcp, ...unixListeners(folder)];
  };
}

/** Reads the TCP listeners anew. `listenersReader` does not notice a closed port until a connection arrives. */
export function tcpListeners(folder: string): Listener[] {
  const text = readTable(`${folder}/tcp`, tcpConnection) + readIfPresent(`${folder}/tcp6`, tcpConnection);
  return Array.from(text.matchAll(tcpListener), ([, port, queue, uid, inode]) => ({
    name: String(Number.parseInt(port!, 16)),
    inode: inode!,
    waiting: Number.parseInt(queue!, 16),
    uid: Number(uid),
  }));
}

function unixListeners(folder: string): Listener[] {
  const text = readIfPresent(`${folder}/unix`);
  const waiting = new Map<string, number>();
  for (const [, path] of text.matchAll(unixWaiting)) waiting.set(path!, (waiting.get(path!) ?? 0) + 1);
  return Array.from(text.matchAll(unixListener), ([, inode, path]) => ({
    // The kernel prints the zero bytes that fill up an abstract name as `@`. A relative name such as `5432`
    // must not look like a port.
    name: path!.replace(/(?<=[^@])@+$/, '').replace(/^\d+$/, './$&'),
    inode: inode!,
    waiting: waiting.get(path!) ?? 0,
  }));
}

/**
 * Returns the clients that wait, as texts that tell them apart, by port. This reads all connections of the
 * host, which takes about 60 ms for 20,000. A client that has reset its connection is missing.
 */
export async function readWaitingClients(folder: string): Promise<Map<string, string[]>> {
  const clients = new Map<string, string[]>();
  for (const table of ['tcp', 'tcp6']) {
    let rest = '';
    try {
      for await (const chunk of createReadStream(`${folder}/${table}`, 'latin1')) {
        const text = rest + chunk;
        rest = text.slice(text.lastIndexOf('\n') + 1);
        for (const [, hex, client] of text.slice(0, text.length - rest.length).matchAll(tcpWaiting)) {
          const port = String(Number.parseInt(hex!, 16));
          if (!clients.get(port)?.push(client!)) clients.set(port, [client!]);
        }
      }
    } catch (error) {
      if (!isMissing(error)) throw error;
    }
  }
  return clients;
}

/** The kernel fills a page with whole rows for each read, and no row has more than 256 bytes. */
const page = Buffer.allocUnsafeSlow(4_096);
const rowBytesMax = 256;

/**
 * Reads a table up to the first row that matches `last`. The kernel lists TCP listeners before connections.
 * The reads are synchronous, because they never block, and the thread pool would double their CPU time.
 */
function readTable(path: string, last?: RegExp): string {
  const fd = openSync(path, 'r');
  using _ = atEnd(() => closeSync(fd));
  let text = '';
  for (;;) {
    const bytes = readSync(fd, page);
    const part = page.toString('utf8', 0, bytes);
    text += part;
    // One more read at the end of the table would make the kernel walk through it again.
    if (bytes < page.length - rowBytesMax || last?.test(part)) return text;
  }
}

/** A kernel without IPv6 lacks its table. */
function readIfPresent(path: string, last?: RegExp): string {
  try {
    return readTable(path, last);
  } catch (error) {
    if (isMissing(error)) return '';
    throw error;
  }
}

function isMissing(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ENOENT';
}
