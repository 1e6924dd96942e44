/**
 * Tells client agents where to find a server that was restored from a backup. The clients know only the
 * addresses of the lost servers, and may have a newer gossip key than the backup, so the restored server
 * cannot rely on gossip. It sends each client an invitation: one UDP packet to the gossip port, with the
 * server's RPC address, signed with the key of the CA. A client that is cut off then asks that server to let
 * it rejoin, over TLS as usual (see `rejoin.ts`).
 *
 *     "rollcall-invitation-1 ADDRESS SIGNATURE"
 */

import { sign, verify } from 'node:crypto';
import { atEnd } from '../../../proto/runtime/closing.ts';
import type { Clock, Disk, Endpoint } from '../../../proto/runtime/host.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { sendTo } from '../../../proto/runtime/network/sockets.ts';
import { readJson } from '../../../proto/runtime/store/atomic-file.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { Backoff } from '../../../proto/runtime/tasks/tasks.ts';
import { filesIn } from '../../config/enrollment-paths.ts';
import { invitationPrefix } from '../../gossip/runtime/thread-messages.ts';
import { reachableFrom, udpSocketFor } from '../../gossip/runtime/udp-socket.ts';

/** The content of the file `invitations.json`, which `rollcall restore` writes. */
export interface InvitationList {
  /** When the server stops inviting, in Unix milliseconds. */
  readonly untilWallMs: number;
  /** The client agents of the backup with their gossip addresses. */
  readonly clients: ReadonlyArray<Endpoint & { readonly name: string }>;
}

/**
 * How long a restored server invites the clients that have not returned, because a host may be off for weeks.
 */
export const invitingMs = 30 * 24 * 3_600_000;
const firstIntervalMs = 500;
const intervalMsMax = 5_000;

/** Returns the invitation to the server at an RPC address. `caKey` is PEM. */
export function makeInvitation(address: string, caKey: string): string {
  const text = invitationPrefix + address;
  return `${text} ${sign('sha256', Buffer.from(text), caKey).toString('base64')}`;
}

/** Returns the RPC address in an invitation, or null unless this CA (PEM) has signed the invitation. */
export function invitingServer(invitation: string, ca: string): string | null {
  const [address = '', signature = ''] = invitation.slice(invitationPrefix.length).split(' ');
  const text = Buffer.from(invitationPrefix + address);
  return verify('sha256', text, ca, Buffer.from(signature, 'base64')) ? address : null;
}

export interface InvitationPorts {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly logger: Logger;
  /** The enrollment directory of this server. */
  readonly directory: string;
  /** The local address to send from, and this server's RPC address as `HOST:PORT`. */
  readonly bindHost: string;
  readonly address: string;
  hasLeader(): boolean;
  /** Whether gossip lists this client as alive. */
  isAlive(name: string): boolean;
}

/**
 * Invites the clients of the backup that are not alive in gossip, until `signal` aborts or the time for
 * invitations has passed. Returns at once on a server that was not restored.
 */
export async function inviteClients(ports: InvitationPorts, signal: AbortSignal): Promise<void> {
  const { clock, disk, logger, bindHost } = ports;
  const files = filesIn(ports.directory);
  const list = (await readJson(disk, files.invitations).catch((error: unknown) => {
    logger.warn(`cannot read ${files.invitations}, so client agents may not find this server: ${error}`);
  })) as InvitationList | undefined;
  if (list === undefined || clock.wallMs() >= list.untilWallMs) return;
  const invitation = makeInvitation(
    ports.address,
    Buffer.from((await disk.readFile(files.caKey))!).toString(),
  );
  // An invitation that cannot be sent is sent again in the next round. A client that never returns is
  // reported as failed.
  const socket = udpSocketFor(bindHost).on('error', () => {});
  socket.bind(0, bindHost);
  using _ = atEnd(() => socket.close());
  const backoff = new Backoff({ firstMs: firstIntervalMs, maxMs: intervalMsMax });
  while (!signal.aborted && clock.wallMs() < list.untilWallMs) {
    // A client accepts an older gossip key only from a server that has a leader.
    const hasLeader = ports.hasLeader();
    for (const { name, host, port } of hasLeader ? list.clients : []) {
      const target = reachableFrom(bindHost, host);
      if (target !== undefined && !ports.isAlive(name)) sendTo(socket, { host: target, port }, invitation);
    }
    await sleep(clock, hasLeader ? backoff.nextMs() : firstIntervalMs, signal);
  }
}
