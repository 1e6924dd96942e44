/**
 * The handshake of an RPC connection. Both sides send their protocol versions, identity and cluster id. With `encrypt` set, both
 * prove that they have the key:
 *
 *     caller    "ROLL" 1, hello ─▶
 *                              ◀─ "ROLL" 1, hello       (or a rejection with its reason)
 *     caller    proof ─▶
 *                              ◀─ proof                 (or a rejection: wrong key)
 *
 * A proof is an HMAC-SHA256 over the role and both hellos. Each hello has a new nonce, so a proof cannot be replayed, and the role
 * prevents that a caller gets its own proof back. The proof protects only the handshake; everything after it needs TLS. The byte
 * after the magic is the version of the handshake; the range in the hello is the protocol version of everything after it.
 *
 * Before its proof, each side can reject a server whose id is used by another connected process (`admit`).
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { encode } from '../../codec.ts';
import type { Clock, Random } from '../../host.ts';
import type { RpcPeer } from '../../rpc.ts';
import type { ByteStream, PeerCertificate } from '../byte-stream.ts';
import { encodeFrame, type Frame, type FrameReader } from '../frames.ts';
import { decodeObject, encodeHandshakeError, HandshakeError } from './handshake-error.ts';
import { HandshakeReader } from './handshake-reader.ts';

/** Supported versions of the RPC protocol. */
export const protocolMin = 2;
export const protocolMax = 2;

const magic = Buffer.from([0x52, 0x4f, 0x4c, 0x4c, 1]);
const nonceBytes = 32;
/** Timeout for the whole handshake. */
export const handshakeTimeoutMs = 5_000;
const textMax = 512;

/** Identity of this process. It is read for each connection, because the cluster id can become known later. */
export interface RpcIdentity {
  readonly kind: 'agent' | 'server';
  readonly nodeId: string;
  readonly node: string;
  /** '' while it is not known. */
  readonly clusterId: string;
  /** For a server: earlier ids of its cluster, from before a recovery of the quorum. */
  readonly formerly?: readonly string[];
}

export interface HandshakeHost {
  readonly clock: Clock;
  readonly random: Random;
  identity(): RpcIdentity;
  /** Gossip keys. The first one signs, and all of them are accepted. Without keys no proof is required. */
  keys(): readonly Uint8Array[];
  /** Eight random bytes per process, which distinguish a restarted peer from the earlier process. */
  readonly instance: Uint8Array;
  /** Nonces received in all running handshakes, in hexadecimal. See `RpcConnection.hasSeen`. */
  readonly seenNonces: Set<string>;
  /** Decides whether a server that received our `nonce` may connect. Rejects with a `HandshakeError`. Default: all may. */
  admit?(serverId: string, nonce: string): Promise<void>;
  /** Throws a `HandshakeError` if this node may not use this certificate. Also called on open connections. Default: all may. */
  readonly checkCertificate?: ((node: string, certificate: PeerCertificate) => void) | undefined;
}

export interface HandshakeResult {
  readonly peer: RpcPeer;
  /** Hexadecimal; see `HandshakeHost.instance`. */
  readonly instance: string;
  readonly protocol: number;
  /** Contains the bytes that followed the handshake. */
  readonly reader: FrameReader;
}

type ClusterMember = Pick<RpcIdentity, 'kind' | 'clusterId' | 'formerly'>;

interface Hello {
  readonly min: number;
  readonly max: number;
  readonly kind: 'agent' | 'server';
  readonly nodeId: string;
  readonly node: string;
  readonly clusterId: string;
  readonly instance: Uint8Array;
  readonly nonce: Uint8Array;
  readonly hasKeys: boolean;
  readonly formerly?: readonly string[];
}

export type Side = 'caller' | 'listener';

/** Rejects with our `HandshakeError` or the rejection of the other side, and closes the stream. */
export async function handshake(
  stream: ByteStream,
  side: Side,
  host: HandshakeHost,
): Promise<HandshakeResult> {
  const reader = new HandshakeReader(stream, magic);
  const timer = host.clock.after(handshakeTimeoutMs, () => {
    reader.fail(
      new HandshakeError('timeout', 'TIMEOUT', `no handshake within ${handshakeTimeoutMs / 1000} s`),
    );
  });
  try {
    const result = await (side === 'caller' ? call(stream, reader, host) : answer(stream, reader, host));
    return { ...result, reader: reader.frameReader() };
  } finally {
    timer.cancel();
  }
}

/** Rejects a caller before the handshake begins. */
export function rejectCaller(stream: ByteStream, error: HandshakeError): void {
  stream.write(magic);
  stream.write(encodeFrame('rejection', 0, encodeHandshakeError(error)));
  stream.end();
}

async function call(stream: ByteStream, reader: HandshakeReader, host: HandshakeHost) {
  let peerNonce = '';
  try {
    stream.write(magic);
    const own = sendHello(stream, host);
    const theirs = await reader.next('hello');
    const hello = readHello(theirs);
    peerNonce = rememberNonce(hello, host);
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
  let helloSent = false;
  let peerNonce = '';
  try {
    const theirs = await reader.next('hello');
    const hello = readHello(theirs);
    peerNonce = rememberNonce(hello, host);
    stream.write(magic);
    // Our hello is sent first, so that a rejected caller can also log our identity.
    const own = sendHello(stream, host);
    const transcript = Buffer.concat([theirs.body, own.body]);
    helloSent = true;
    const protocol = checkHello(hello, host);
    checkRole(hello, stream, host);
    checkProof('caller', transcript, await reader.next('proof'), host);
    await admit(hello, own.nonce, host);
    stream.write(encodeFrame('proof', 0, makeProof('listener', transcript, host)));
    return describe(hello, protocol);
  } catch (error) {
    if (helloSent && error instanceof HandshakeError) {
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

/** Before our proof is sent, because the other side can ask for the nonce after it. */
function rememberNonce({ nonce }: Hello, host: HandshakeHost): string {
  const text = hexOf(nonce);
  host.seenNonces.add(text);
  return text;
}

async function admit({ kind, nodeId }: Hello, nonce: Uint8Array, host: HandshakeHost): Promise<void> {
  if (kind === 'server') await host.admit?.(nodeId, hexOf(nonce));
}

function sendHello(stream: ByteStream, host: HandshakeHost): { body: Uint8Array; nonce: Uint8Array } {
  const identity = host.identity();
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
  };
  const body = encode(hello);
  stream.write(encodeFrame('hello', 0, body));
  return { body, nonce: hello.nonce };
}

function readHello(frame: Frame): Hello {
  const hello = decodeObject(frame.body);
  const valid =
    isVersion(hello.min) &&
    isVersion(hello.max) &&
    (hello.kind === 'agent' || hello.kind === 'server') &&
    isShortText(hello.nodeId) &&
    isShortText(hello.node) &&
    isShortText(hello.clusterId) &&
    hello.instance instanceof Uint8Array &&
    hello.nonce instanceof Uint8Array &&
    hello.nonce.length === nonceBytes &&
    typeof hello.hasKeys === 'boolean' &&
    (hello.formerly === undefined || (Array.isArray(hello.formerly) && hello.formerly.every(isShortText)));
  if (!valid)
    throw new HandshakeError(
      'invalid',
      'PROTOCOL',
      'invalid hello frame: a field is missing or has the wrong type',
    );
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

/** The certificate decides who is a server, not the hello. Throws a `HandshakeError`. */
export function checkRole(
  { kind, node }: Pick<RpcPeer, 'kind' | 'node'>,
  stream: ByteStream,
  { checkCertificate }: Pick<HandshakeHost, 'checkCertificate'>,
): void {
  const certificate = checkCertificate && stream.certificate?.();
  if (certificate) checkCertificate(node, certificate);
  if (kind !== 'server' || stream.mayBeServer?.() !== false) return;
  const text = `${JSON.stringify(node)} says that it is a server, but showed no server certificate (see \`rollcall tls cert create --server\`)`;
  throw new HandshakeError('tls', 'PROTOCOL', text);
}

/** A process without a cluster id may connect to any cluster. */
export function sameCluster(one: string, other: string): boolean {
  return one === '' || other === '' || one === other;
}

/** After a recovery of the quorum, agents of the old cluster belong to the new one. Old servers do not. */
function isRecoveredFrom(server: ClusterMember, agent: ClusterMember): boolean {
  const isPair = server.kind === 'server' && agent.kind === 'agent';
  return isPair && (server.formerly?.includes(agent.clusterId) ?? false);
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

function isVersion(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value > 0;
}

/** Text of the other side with a limited length. */
export function isShortText(value: unknown): value is string {
  return typeof value === 'string' && value.length <= textMax;
}
