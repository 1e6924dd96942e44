/** Decides who is calling. Methods get only the result, never what the other side said about itself. */
import { type Access, fullAccess } from '../../proto/acl/access.ts';
import { isExpected } from '../../proto/errors.ts';
import type { RpcPeer } from '../../proto/rpc.ts';
import { consensusOf, type MethodContext } from './methods/context.ts';

export interface Caller {
  /**
   *     server    another server, for itself or with a request that it forwards
   *     local     the agent in this process
   *     agent     the agent of a node: its token may write that node. Without access control, every other caller
   *     unknown   any other caller, including an agent that sends the token of an API client
   */
  readonly kind: 'server' | 'local' | 'agent' | 'unknown';
  /** '' for an unknown caller. */
  readonly nodeId: string;
  /** For the options of a call that is made for this caller, so that the next server applies the same rights. */
  readonly credentials: { readonly token?: string };
  /** Its rights at this moment. Throws TOKEN_UNKNOWN, or NO_LEADER while this server is in no cluster. */
  access(): Access;
}

const unrestricted = () => fullAccess;

export function callerOf(context: MethodContext, peer: RpcPeer): Caller {
  const { nodeId } = peer;
  const kind = peer.inProcess === true ? 'local' : peer.kind;
  // Servers and their agents send a token only for one of their clients.
  if (context.tokens === null || (kind !== 'agent' && peer.token === undefined)) {
    return { kind, nodeId, credentials: {}, access: unrestricted };
  }
  const token = peer.token ?? '';
  const caller: Caller = { kind, nodeId, credentials: { token }, access: context.tokens.follow(token) };
  if (kind !== 'agent' || ownsNode(context, caller, peer)) return caller;
  return { ...caller, kind: 'unknown', nodeId: '' };
}

type NamedNode = Pick<RpcPeer, 'node' | 'nodeId'>;

/** Throws PERMISSION_DENIED unless the caller may write both the node with this name and the node with this id. */
export function requireNode(context: MethodContext, caller: Caller, { node, nodeId }: NamedNode): void {
  const access = caller.access();
  if (access.isUnrestricted) return;
  access.require('node:write', node);
  const owner = consensusOf(context).fsm.state.catalog.nodeById(nodeId);
  if (owner !== undefined) access.require('node:write', owner.name);
}

/** As `requireNode`. False also if this server does not know the token. */
export function ownsNode(context: MethodContext, caller: Caller, node: NamedNode): boolean {
  try {
    // Most calls with the token of an API client end here, without the cost of an error.
    if (!caller.access().allows('node:write', node.node)) return false;
    requireNode(context, caller, node);
    return true;
  } catch (error) {
    if (!isExpected(error)) throw error;
    return false;
  }
}
