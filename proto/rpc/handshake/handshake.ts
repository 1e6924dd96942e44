/**
 * The handshake of an RPC connection. Both sides send their protocol versions, identity and cluster ID in a
 * hello. With `encrypt` set, both sides also prove that they know the gossip key:
 *
 *     caller    "ROLL" 1, hello ─▶
 *                              ◀─ "ROLL" 1, hello       (or a rejection with its reason)
 *     caller    proof ─▶
 *                              ◀─ proof                 (or a rejection: wrong key)
 *
 * A proof is an HMAC-SHA256 over the sender's role (caller or listener) and both hellos. Each hello has a new
 * nonce, so a proof cannot be replayed. Because the role is included, an attacker cannot send the caller's
 * own proof back to it. The proof protects only the handshake; the traffic after it needs TLS. A remote agent
 * has no gossip key, so on the remote port the proofs are empty, and only the certificates count.
 *
 * The byte after "ROLL" is the version of the handshake itself. The versions in the hello apply to everything
 * after the handshake.
 *
 * Before it sends its proof, each side can reject a server whose ID is used by another connected process
 * (`admit`).
 */

import { createHmac, timingSafeEqual } from 'node:crypto';
import { encode } from '../../encoding/codec.ts';
import { isIntegerIn } from '../../encoding/type-guards.ts';
import type { ServerSummary } from '../../raft/raft.ts';
import { atEnd } from '../../runtime/closing.ts';
import type { Clock, Random } from '../../runtime/host.ts';
import type { ByteStream, PeerCertificate } from '../byte-stream.ts';
import { encodeFrame, type Frame, type FrameReader } from '../frames.ts';
import type { RpcPeer } from '../rpc.ts';
import { decodeObject, encodeHandshakeError, HandshakeError, invalidInput } from './handshake-error.ts';
import { HandshakeReader } from './handshake-reader.ts';

/** Supported versions of the RPC protocol. */
export const protocolMin = 2;
export const protocolMax = 2;

const magic = Buffer.from([0x52, 0x4f, 0x4c, 0x4c, 1]);
const nonceBytes = 32;
/** Timeout for the whole handshake. */
export const handshakeTimeoutMs = 5_000;
/** The same on the remote port, where a round trip may take a second, and packets get lost. */
export const remoteHandshakeTimeoutMs = 20_000;
const textMax = 512;

/**
 * Identity of this process. It is read for each connection, because the cluster id can become known later.
 */
export type RpcIdentity = Pick<RpcPeer, 'kind' | 'nodeId' | 'node' | 'clusterId' | 'formerly'>;

/** The hello of an enrolled server, whose certificate this side has verified. */
export interface ServerHello extends Required<Omit<RpcIdentity, 'kind'>> {
  readonly summary: ServerSummary;
}

export interface HandshakeHost {
  /**
   * Returns what this server tells other enrolled servers about its history; undefined while it has no Raft
   * log.
   */
  summary?(): ServerSummary | undefined;
  /**
   * Called with the hello of an enrolled server before the cluster IDs and gossip keys are compared, because
   * those may differ on a server whose disk was restored.
   */
  onServerHello?(hello: ServerHello): void;
  readonly clock: Clock;
  readonly random: Random;
  identity(): RpcIdentity;
  /**
   * Returns the gossip keys. In the handshake, each side proves with an HMAC that it knows a gossip key. This
   * side uses the first key for its own proof, and accepts a proof made with any of the keys. If there are no
   * keys, no proof is required.
   */
  keys(): readonly Uint8Array[];
  /** Eight random bytes per process, which distinguish a restarted peer from the earlier process. */
  readonly instance: Uint8Array;
  /** Nonces received in all running handshakes, in hexadecimal. See `RpcConnection.hasSeen`. */
  readonly seenNonces: Set<string>;
  /**
   * Decides whether the server with this ID may connect, and rejects with a `HandshakeError` if not. `nonce`
   * is the nonce that this side sent to it in the current handshake. By default, every server is admitted.
   */
  admit?(serverId: string, nonce: string): Promise<void>;
  /**
   * Whether one more client agent may connect. If not, the agent is rejected with BUSY, and tries another
   * server. Default: true.
   */
  hasRoomForAgent?(): boolean;
  /**
   * Throws a `HandshakeError` if `node` may not use this certificate, or not on this port. It is also called
   * repeatedly on open connections. By default, every certificate is accepted.
   */
  readonly checkCertificate?:
    | ((node: string, certificate: PeerCertificate, isRemote: boolean) => void)
    | undefined;
}

export interface HandshakeResult {
  readonly peer: RpcPeer;
  /** Instance ID of the remote process, in hexadecimal; see `HandshakeHost.instance`. */
  readonly instance: string;
  readonly protocol: number;
  /** The frame reader to continue with. It holds any bytes that arrived after the handshake. */
  readonly reader: FrameReader;
}

export interface Hello extends RpcIdentity {
  readonly min: number;
  readonly max: number;
  readonly instance: Uint8Array;
  readonly nonce: Uint8Array;
  readonly hasKeys: boolean;
  readonly summary?: ServerSummary;
}

export type Side = 'caller' | 'listener';

/**
 * Performs the handshake. If either side refuses the connection, this closes the stream and rejects with the
 * reason.
 */
export async function handshake(
  stream: ByteStream,
  side: Side,
  given: HandshakeHost,
): Promise<HandshakeResult> {
  const host = stream.isRemote ? { ...given, keys: () => [] } : given;
  const timeoutMs = stream.isRemote ? remoteHandshakeTimeoutMs : handshakeTimeoutMs;
  const reader = new HandshakeReader(stream, magic);
  const timer = host.clock.after(timeoutMs, () => {
    reader.fail(new HandshakeError('timeout', 'TIMEOUT', `no handshake within ${timeoutMs / 1000} s`));
  });
  using _ = atEnd(() => timer.cancel());
  const result = await (side === 'caller' ? call(stream, reader, host) : answer(stream, reader, host));
  return { ...result, reader: reader.frames };
}

async function call(stream: ByteStream, reader: HandshakeReader, host: HandshakeHost) {
  let peerNonce = '';
  try {
    stream.write(magic);
    const own = sendHello(stream, host);
    const theirs = await reader.next('hello');
    const hello = readHello(theirs);
    peerNonce = rememberNonce(hello, host);
    reportServer(hello, stream, host);
    const protocol = checkHello(hello, host);
    checkRole(hello, stream, host);
    const transcript = Buffer.concat([own.body, theirs.body]);
    await admit(hello, own.nonce, host);
    stream.write(encodeFrame('proof', 0, makeProof('caller', transcript, host)));
    checkProof('listener', transcript, await reader.next('proof'), host);
    return describe(hello, protocol);
  } catch (error) {
    stream.destroy();
    throw error;
  } finally {
    host.seenNonces.delete(peerNonce);
  }
}

async function answer(stream: ByteStream, reader: HandshakeReader, host: HandshakeHost) {
  let isRpc = false;
  let peerNonce = '';
  try {
    const theirs = await reader.next('hello');
    const hello = readHello(theirs);
    peerNonce = rememberNonce(hello, host);
    stream.write(magic);
    isRpc = true;
    // Our hello is sent first, so that a rejected caller can also log our identity. The remote port is open
    // to the internet, so there only a caller with an accepted certificate gets the hello.
    if (stream.isRemote) checkRole(hello, stream, host);
    const own = sendHello(stream, host);
    const transcript = Buffer.concat([theirs.body, own.body]);
    reportServer(hello, stream, host);
    const protocol = checkHello(hello, host);
    checkRole(hello, stream, host);
    checkProof('caller', transcript, await reader.next('proof'), host);
    await admit(hello, own.nonce, host);
    stream.write(encodeFrame('proof', 0, makeProof('listener', transcript, host)));
    const result = describe(hello, protocol);
    return stream.isRemote ? { ...result, peer: { ...result.peer, isRemote: true } } : result;
  } catch (error) {
    if (isRpc && error instanceof HandshakeError) {
      stream.write(encodeFrame('rejection', 0, encodeHandshakeError(error)));
      stream.end();
    } else {
      stream.destroy();
    }
    throw error;
  } finally {
    host.seenNonces.delete(peerNonce);
  }
}

/**
 * Records the other side's nonce in `seenNonces`. Call this before sending the `proof` frame. After that
 * frame, the other side may ask over an older connection whether this process has seen the nonce
 * (`RpcConnection.hasSeen`), in order to detect a cloned server.
 */
function rememberNonce({ nonce }: Hello, host: HandshakeHost): string {
  const text = hexOf(nonce);
  host.seenNonces.add(text);
  return text;
}

/**
 * Calls `onServerHello`. The summary is not validated, because an enrolled server is trusted as for Raft
 * messages.
 */
function reportServer(hello: Hello, stream: ByteStream, host: HandshakeHost): void {
  const { kind, nodeId, node, clusterId, formerly = [], summary } = hello;
  if (kind !== 'server' || summary === undefined || !isEnrolledServer(stream)) return;
  checkRole(hello, stream, host);
  host.onServerHello?.({ nodeId, node, clusterId, formerly, summary });
}

/** Whether the other side has a server certificate from the CA that `rollcall init` has made. */
function isEnrolledServer(stream: ByteStream): boolean {
  const certificate = stream.certificate?.();
  return certificate?.isServer === true && certificate.enrolledAs !== null;
}

async function admit({ kind, nodeId }: Hello, nonce: Uint8Array, host: HandshakeHost): Promise<void> {
  if (kind === 'server') await host.admit?.(nodeId, hexOf(nonce));
  else if (host.hasRoomForAgent?.() === false)
    throw new HandshakeError('too_many_connections', 'BUSY', 'too many connections');
}

function sendHello(stream: ByteStream, host: HandshakeHost): { body: Uint8Array; nonce: Uint8Array } {
  const identity = host.identity();
  const summary = host.summary && isEnrolledServer(stream) ? host.summary() : undefined;
  const hello: Hello = {
    min: protocolMin,
    max: protocolMax,
    kind: identity.kind,
    nodeId: identity.nodeId,
    node: identity.node,
    clusterId: identity.clusterId,
    instance: host.instance,
    nonce: host.random.bytes(nonceBytes),
    hasKeys: host.keys().length > 0,
    ...(identity.formerly === undefined ? {} : { formerly: identity.formerly }),
    ...(summary === undefined ? {} : { summary }),
  };
  const body = encode(hello);
  stream.write(encodeFrame('hello', 0, body));
  return { body, nonce: hello.nonce };
}

function readHello(frame: Frame): Hello {
  const hello = decodeObject(frame.body);
  const valid =
    isIntegerIn(hello.min, 1) &&
    isIntegerIn(hello.max, 1) &&
    (hello.kind === 'agent' || hello.kind === 'server') &&
    isShortText(hello.nodeId) &&
    isShortText(hello.node) &&
    isShortText(hello.clusterId) &&
    hello.instance instanceof Uint8Array &&
    hello.nonce instanceof Uint8Array &&
    hello.nonce.length === nonceBytes &&
    typeof hello.hasKeys === 'boolean' &&
    (hello.formerly === undefined || (Array.isArray(hello.formerly) && hello.formerly.every(isShortText)));
  if (!valid) throw invalidInput('invalid hello frame: a field is missing or has the wrong type');
  return hello as unknown as Hello;
}

/** Returns the common protocol version. Throws when the sides cannot talk to each other. */
function checkHello(hello: Hello, host: HandshakeHost): number {
  const identity = host.identity();
  const protocol = Math.min(hello.max, protocolMax);
  if (protocol < Math.max(hello.min, protocolMin)) {
    throw new HandshakeError(
      'protocol',
      'PROTOCOL',
      `${hello.node} supports RPC protocol ${hello.min} to ${hello.max}, ${identity.node} ${protocolMin} to ${protocolMax}: upgrade the older one`,
    );
  }
  const own = identity.clusterId;
  if (
    !sameCluster(own, hello.clusterId) &&
    !isRecoveredFrom(identity, hello) &&
    !isRecoveredFrom(hello, identity)
  )
    throw foreignCluster(own, hello.clusterId);
  if (hello.hasKeys !== host.keys().length > 0) {
    const without = hello.hasKeys ? identity.node : hello.node;
    throw new HandshakeError(
      'encrypt_key',
      'PROTOCOL',
      `encryption is not configured on ${without}: set the same encrypt key on all agents`,
    );
  }
  return protocol;
}

/**
 * Throws a `HandshakeError` if the other side's certificate does not support the identity that it claims. For
 * example, claiming to be a server in the hello is not enough if the TLS settings require a server
 * certificate.
 */
export function checkRole(
  { kind, node }: Pick<RpcPeer, 'kind' | 'node'>,
  stream: ByteStream,
  { checkCertificate }: Pick<HandshakeHost, 'checkCertificate'>,
): void {
  const certificate = checkCertificate && stream.certificate?.();
  if (certificate) checkCertificate(node, certificate, stream.isRemote === true);
  if (kind !== 'server' || stream.mayBeServer?.() !== false) return;
  const text = `${JSON.stringify(node)} says that it is a server, but showed no server certificate (see \`rollcall tls cert create --server\`)`;
  throw new HandshakeError('tls', 'PROTOCOL', text);
}

/** Whether two cluster IDs are compatible. A process without a cluster ID ('') may connect to any cluster. */
export function sameCluster(one: string, other: string): boolean {
  return one === '' || other === '' || one === other;
}

/**
 * Whether `agent` is a client agent that still has a former cluster ID of `server`. A cluster gets a new ID
 * when it is recovered after losing its quorum. Client agents with the former ID may still connect, but
 * servers with the former ID may not.
 */
function isRecoveredFrom(server: RpcIdentity, agent: RpcIdentity): boolean {
  const isPair = server.kind === 'server' && agent.kind === 'agent';
  return isPair && isFormerCluster(server, agent.clusterId);
}

/**
 * In the list of former cluster IDs of a cluster that was restored from a backup, this stands for every ID.
 */
export const anyClusterId = '00000000-0000-0000-0000-000000000000';

/**
 * Whether a cluster accepts the client agents that have another cluster ID, because it has replaced that
 * cluster.
 */
export function isFormerCluster(
  { formerly = [] }: Pick<RpcIdentity, 'formerly'>,
  clusterId: string,
): boolean {
  return formerly.includes(clusterId) || formerly.includes(anyClusterId);
}

export function foreignCluster(own: string, theirs: string): HandshakeError {
  return new HandshakeError(
    'foreign_cluster',
    'FOREIGN_CLUSTER',
    `the agents belong to different clusters: ${own} and ${theirs}`,
  );
}

function makeProof(role: Side, transcript: Uint8Array, host: HandshakeHost): Uint8Array {
  const key = host.keys()[0];
  return key === undefined ? new Uint8Array(0) : hmac(key, role, transcript);
}

function checkProof(role: Side, transcript: Uint8Array, frame: Frame, host: HandshakeHost): void {
  const keys = host.keys();
  if (keys.length === 0) return;
  const valid = keys.some((key) => {
    const expected = hmac(key, role, transcript);
    return frame.body.length === expected.length && timingSafeEqual(frame.body, expected);
  });
  if (!valid) throw new HandshakeError('encrypt_key', 'PROTOCOL', 'the encrypt keys differ');
}

function hmac(key: Uint8Array, role: Side, transcript: Uint8Array): Buffer {
  return createHmac('sha256', key).update(`rollcall rpc ${role}\n`).update(transcript).digest();
}

function describe(hello: Hello, protocol: number): Omit<HandshakeResult, 'reader'> {
  return {
    peer: { nodeId: hello.nodeId, node: hello.node, kind: hello.kind, clusterId: hello.clusterId },
    instance: hexOf(hello.instance),
    protocol,
  };
}

function hexOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}

/** Whether a value from the other side is a string of at most `textMax` characters. */
export function isShortText(value: unknown): value is string {
  return typeof value === 'string' && value.length <= textMax;
}
