/**
 * Compares the committed Raft configuration with the known servers, and emits an event for each server that
 * was added or removed. Also registers the service `consul` on each server, which Consul's API clients
 * expect.
 */
import type { Membership, ServerId } from '../../../../proto/raft/raft.ts';
import type { OwnService } from '../../../../proto/schema/catalog.ts';
import { consulServiceName } from '../../../../proto/schema/constants.ts';
import type { Change } from '../change.ts';
import { clearNode } from './listed-rows.ts';
import { putService, removeService } from './services.ts';

const byRaft = { Cause: 'raft' } as const;

/** Applies a committed Raft configuration. */
export function applyMembership(change: Change, membership: Membership): void {
  const { servers } = change.state;
  const voters = new Set([...membership.voters, ...(membership.outgoing ?? [])]);
  const now = [...new Set([...voters, ...membership.learners])].sort();
  for (const id of [...servers.keys()].sort()) {
    if (now.includes(id)) continue;
    servers.delete(id);
    removeConsulService(change, id);
    tell(change, 'server.removed', id);
  }
  for (const id of now) {
    const isNew = !servers.has(id);
    servers.set(id, { address: membership.addresses[id] ?? '', voter: voters.has(id) });
    putConsulService(change, id);
    if (isNew) tell(change, 'server.added', id);
  }
}

/** Writes the `consul` service of a server, once both the server and its node are known. */
export function putConsulService(change: Change, id: ServerId): void {
  const server = change.state.servers.get(id);
  const node = id === '' ? undefined : change.catalog.nodeById(id);
  if (server === undefined || node === undefined) return;
  const service: OwnService = {
    id: consulServiceName,
    name: consulServiceName,
    tags: [],
    address: '',
    port: portOf(server.address),
    meta: server.voter ? {} : { non_voter: 'true' },
    taggedAddresses: {},
    weights: { passing: 1, warning: 1 },
    enableTagOverride: false,
    kind: '',
  };
  putService(change, node.name, service, byRaft);
}

/**
 * Removes the `consul` service of a server that was removed from Raft. If the node has already left, also
 * removes its other services and checks, which were kept only because it was a server.
 */
function removeConsulService(change: Change, id: ServerId): void {
  const node = change.catalog.nodeById(id);
  if (node === undefined) return;
  if (node.state === 'left') {
    change.catalog.putNode({ ...node, modifyIndex: change.index });
    clearNode(change, node.name, true);
  } else removeService(change, node.name, consulServiceName, byRaft);
}

function tell(change: Change, kind: 'server.added' | 'server.removed', id: ServerId): void {
  const node = change.catalog.nodeById(id);
  change.emit({
    Kind: kind,
    Node: node?.name ?? '',
    Cause: 'raft',
    Life: node?.life ?? 0,
    Evidence: { NodeId: id },
  });
}

/** Returns the port of `host:port`, or 0 if there is none. IPv6 hosts must be in brackets. */
export function portOf(address: string): number {
  const port = Number(address.slice(address.lastIndexOf(':') + 1));
  return Number.isInteger(port) ? port : 0;
}
