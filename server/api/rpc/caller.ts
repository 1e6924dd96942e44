/**
 * Determines who is calling an RPC method. Methods only see this verified result, never what the other side
 * claimed about itself.
 */

import { type Access, anonymousSecret, fullAccess, noRightsSecret } from '../../../proto/acl/access.ts';
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import type { RpcPeer } from '../../../proto/rpc/rpc.ts';
import type { AgentConnection } from '../../host.ts';
import { denied } from '../acl/denied.ts';
import { consensusOf, type MethodContext } from './methods/context.ts';
import { linkDelayMs } from './slow-links.ts';

export interface Caller {
  /**
   * Who is calling:
   *
   *     server    another server, for itself or with a request that it forwards. `checkRole` has checked its certificate
   *     local     the agent in this process
   *     agent     the agent of a node: its token may write that node. Without access control, every other caller
   *     unknown   any other caller, including an agent that sends the token of an API client
   */
  readonly kind: 'server' | 'local' | 'agent' | 'unknown';
  /** The caller's node id; '' for an unknown caller. */
  readonly nodeId: string;
  /** The node name in the caller's certificate, if the caller is connected to this server's remote port. */
  readonly remoteHost?: string | undefined;
  /** See `RpcPeer.connectionId`. */
  readonly connectionId?: number | undefined;
  /**
   * The credentials to pass along when a call is forwarded for this caller, so that the next server applies
   * the same permissions.
   */
  readonly credentials: { readonly token?: string };
  /**
   * Returns the caller's current permissions. Throws TOKEN_UNKNOWN, or NO_LEADER while this server is in no
   * cluster.
   */
  access(): Access;
}

/** Timeout for asking an agent for its token. It is short because a running agent answers from memory. */
const tokenTimeoutMs = 1_000;
/**
 * The ACL token that the agent on each connection has presented most recently. An agent first presents it
 * right after connecting, when it has its node id checked. Remembering the token lets an agent stay verified
 * while its process hangs and cannot answer.
 */
const shownTokens = new WeakMap<AgentConnection, string>();

/** Remembers the token of a call that an agent has made for itself on this connection. */
export function noteShownToken(agent: AgentConnection, { credentials }: Caller): void {
  shownTokens.set(agent, credentials.token ?? '');
}

const unrestricted = () => fullAccess;

/**
 * Returns the secret that counts for a request. On the remote port, a request without a token has no rights,
 * because operators grant rights to the anonymous token with their own network in mind.
 */
export function secretOn(isRemotePort: boolean, secret: string): string {
  return isRemotePort && (secret === '' || secret === anonymousSecret) ? noRightsSecret : secret;
}

export function callerOf(context: MethodContext, peer: RpcPeer): Caller {
  const { nodeId, connectionId } = peer;
  const kind = peer.inProcess === true ? 'local' : peer.kind;
  const remoteHost = peer.isRemote ? peer.node : undefined;
  // Everything is allowed without ACLs, and for a server or the agent in a server's process. If such a caller
  // does send a token, it is acting for an API client, and that token's permissions apply.
  if (context.tokens === null || (kind !== 'agent' && peer.token === undefined)) {
    return { kind, nodeId, connectionId, remoteHost, credentials: {}, access: unrestricted };
  }
  const token = secretOn(peer.isRemote === true, peer.token ?? '');
  const caller: Caller = {
    kind,
    nodeId,
    connectionId,
    remoteHost,
    credentials: { token },
    access: context.tokens.follow(token),
  };
  if (kind !== 'agent' || ownsNode(context, caller, peer)) return caller;
  return { ...caller, kind: 'unknown', nodeId: '' };
}

/** Throws PERMISSION_DENIED unless an agent calls for itself, directly or through another server. */
export function requireAgent({ kind, credentials }: Caller): void {
  const isForClient = kind === 'local' && credentials.token !== undefined;
  if (kind !== 'unknown' && !isForClient) return;
  throw denied("the agent's token lacks 'node:write' on its node");
}

type NamedNode = Pick<RpcPeer, 'node' | 'nodeId'>;

/**
 * Throws PERMISSION_DENIED unless the caller may write both the node with this name and the node with this
 * id.
 */
export function requireNode(context: MethodContext, caller: Caller, { node, nodeId }: NamedNode): void {
  const access = caller.access();
  if (access.isUnrestricted) return;
  access.require('node:write', node);
  const owner = consensusOf(context).fsm.state.catalog.nodeById(nodeId);
  if (owner !== undefined) access.require('node:write', owner.name);
}

/**
 * Throws PERMISSION_DENIED unless the caller may write this node and is the node's own agent, or is a server
 * that forwards an agent's request.
 */
export function requireOwnNode(context: MethodContext, caller: Caller, node: NamedNode): void {
  requireNode(context, caller, node);
  if (caller.kind === 'server' || (caller.kind !== 'unknown' && node.nodeId === caller.nodeId)) return;
  throw denied('an agent can only make changes for the node with its own node id');
}

/**
 * Whether the caller may write this node, by the rules of `requireNode`. Also false if this server does not
 * know the token.
 */
export function ownsNode(context: MethodContext, caller: Caller, node: NamedNode): boolean {
  try {
    // Fast path: most calls with an API client's token end here, which avoids the cost of throwing an error.
    if (!caller.access().allows('node:write', node.node)) return false;
    requireNode(context, caller, node);
    return true;
  } catch (error) {
    if (!isExpected(error)) throw error;
    return false;
  }
}

/**
 * Runs `verifyAgent` for each connection that states the name and the id of this node. A host with another
 * name is not even asked for its token, because its silence would delay each call to the node.
 */
export function verifyAgentsOf(context: MethodContext, node: NamedNode): Array<Promise<AgentConnection>> {
  return context
    .agents(node.nodeId)
    .filter((agent) => agent.node === node.node)
    .map((agent) => verifyAgent(context, agent, node));
}

/**
 * Verifies that an agent connection may answer for this node, and resolves with the connection. Otherwise it
 * rejects with an `ExpectedError`. The token is checked on every call, because it can be set, replaced or
 * deleted while the connection is open.
 */
export async function verifyAgent(
  context: MethodContext,
  agent: AgentConnection,
  node: NamedNode,
): Promise<AgentConnection> {
  if (context.tokens === null || agent.isLocal) return agent;
  // Reject a remote connection that claims to be a server's agent, because that agent runs in the server's
  // own process. Otherwise an agent token that all hosts share would be enough to stop a server.
  if (context.consensus()?.fsm.state.servers.has(node.nodeId)) throw new ExpectedError('PERMISSION_DENIED');
  const isVerified = () => {
    const token = shownTokens.get(agent) ?? '';
    return callerOf(context, { ...node, kind: 'agent', clusterId: '', token }).kind === 'agent';
  };
  if (isVerified()) return agent;
  const timeoutMs = tokenTimeoutMs + linkDelayMs(context.consensus()?.fsm.state.catalog.node(node.node));
  const answer = await agent.call('agent.token', {}, { timeoutMs });
  shownTokens.set(agent, answer.secret);
  if (!isVerified()) throw new ExpectedError('PERMISSION_DENIED');
  return agent;
}

/** Returns the rights of the caller, or null if this server does not know the caller's token. */
export function knownAccess(caller: Caller): Access | null {
  try {
    return caller.access();
  } catch (error) {
    if (!isExpected(error)) throw error;
    return null;
  }
}
