/**
 * Reads DNS queries and writes responses (RFC 1035, with EDNS from RFC 6891). `dns-packet` decodes queries
 * and encodes records, but does not compress names. `ResponseWriter` adds compression, so that twice as many
 * records fit into 512 bytes.
 */
import dnsPacket, { type Answer } from 'dns-packet';

export type DnsRecord = Exclude<Answer, { type: 'OPT' }>;

export const rcodes = {
  NOERROR: 0,
  FORMERR: 1,
  SERVFAIL: 2,
  NXDOMAIN: 3,
  NOTIMP: 4,
  REFUSED: 5,
  BADVERS: 16,
} as const;
export type Rcode = keyof typeof rcodes;

export type Transport = 'udp' | 'tcp';

export interface DnsQuery {
  readonly id: number;
  /** Opcode and the RD flag, which a response repeats. */
  readonly repeatedFlags: number;
  /**
   * The question section exactly as it was sent, because resolvers compare it with the response byte by byte.
   * Empty if it could not be read.
   */
  readonly question: Uint8Array;
  /** The labels of the queried name, in lower case and without the root label. */
  readonly labels: readonly string[];
  /** The requested record type: `A`, `SRV` …, or `ANY` for all types. */
  readonly type: string;
  readonly hasEdns: boolean;
  /** Maximum size of a UDP response, in bytes. */
  readonly udpBytesMax: number;
  /** The error code to respond with if the query is invalid or unsupported; null for a valid query. */
  readonly rejected: Rcode | null;
}

export const headerBytes = 12;
/** Maximum size of a UDP response without EDNS, and the least that EDNS can announce. */
const plainUdpBytes = 512;
/** Maximum payload of a UDP packet. */
const udpBytesMax = 65_507;
/** Maximum size of an accepted query. A real query has one question and at most a few options. */
const queryBytesMax = 4_096;
const isResponse = 0x8000;
const opcodeMask = 0x7800;
const recursionDesired = 0x0100;
const noQuestion = new Uint8Array(0);

/**
 * Parses a query. Returns null for packets that must not be answered: responses, and packets shorter than a
 * header.
 */
export function readQuery(bytes: Uint8Array): DnsQuery | null {
  const packet = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (packet.length < headerBytes) return null;
  const flags = packet.readUInt16BE(2);
  if ((flags & isResponse) !== 0) return null;
  const query = {
    id: packet.readUInt16BE(0),
    repeatedFlags: flags & (opcodeMask | recursionDesired),
    question: noQuestion,
    labels: [],
    type: '',
    hasEdns: false,
    udpBytesMax: plainUdpBytes,
  };
  if ((flags & opcodeMask) !== 0) return { ...query, rejected: 'NOTIMP' };
  const [questions, answers, authorities, additionals] = [4, 6, 8, 10].map((at) => packet.readUInt16BE(at));
  // Checked before decoding, so that a packet with many records costs nothing.
  const isSmall = packet.length <= queryBytesMax && answers === 0 && authorities === 0 && additionals! <= 4;
  if (questions !== 1 || !isSmall) return { ...query, rejected: 'FORMERR' };
  try {
    const { questions: [asked] = [], additionals: options = [] } = dnsPacket.decode(packet);
    const edns = options.find((record) => record.type === 'OPT');
    return {
      id: query.id,
      repeatedFlags: query.repeatedFlags,
      question: packet.subarray(headerBytes, endOfQuestion(packet)),
      labels: asked!.name === '.' ? [] : asked!.name.toLowerCase().split('.'),
      type: asked!.type,
      hasEdns: edns !== undefined,
      udpBytesMax: Math.min(udpBytesMax, Math.max(plainUdpBytes, edns?.udpPayloadSize ?? 0)),
      rejected: (edns?.ednsVersion ?? 0) > 0 ? 'BADVERS' : isInternet(asked!.class) ? null : 'REFUSED',
    };
  } catch {
    return { ...query, rejected: 'FORMERR' };
  }
}

function isInternet(name: string | undefined): boolean {
  return name === 'IN' || name === 'ANY';
}

/**
 * Returns the position after the question. Throws if its name is compressed, because no earlier name exists
 * that it could point to.
 */
function endOfQuestion(packet: Buffer): number {
  const end = endOfName(packet, headerBytes) + 4;
  if (end > packet.length) throw new RangeError('the question is incomplete');
  return end;
}

export function endOfName(bytes: Uint8Array, start: number): number {
  let at = start;
  for (;;) {
    const length = bytes[at]!;
    if (length === 0) return at + 1;
    if (!(length < 64)) throw new RangeError('the name is not valid here');
    at += length + 1;
  }
}

export interface ResponseOptions {
  readonly rcode: Rcode;
  readonly authoritative: boolean;
  readonly recursionAvailable: boolean;
  /** Whether records were left out, which sets the TC flag. */
  readonly truncated?: boolean;
}

/** Size of the OPT record that EDNS responses carry. */
const optionBytes = 11;
/** The maximum UDP payload size that this agent announces with EDNS. */
const ednsBytes = 1_232;
/**
 * Largest offset that a compression pointer can hold. It can only point into the first 16 KiB of a message.
 */
export const pointerMax = 0x3fff;

export function hasAnswers(response: Uint8Array): boolean {
  return response[6] !== 0 || response[7] !== 0;
}

/** Copies the response to an earlier, equal query, and gives the copy the id and question of this query. */
export function repeatFor(response: Uint8Array, { id, question }: DnsQuery): Buffer {
  const own = Buffer.from(response);
  own.writeUInt16BE(id);
  // Only copy the question if the response has one. A name server may answer with just a header.
  if (own.length >= headerBytes + question.length) own.set(question, headerBytes);
  return own;
}

const keyBytes = Buffer.alloc(queryBytesMax + 1);

/**
 * Returns a cache key that is equal for queries that differ only in their id and in the case of their name.
 * The packet does not have to be valid.
 */
export function queryKey(packet: Uint8Array, transport: Transport): string {
  const length = Math.min(packet.length, keyBytes.length);
  keyBytes[1] = transport.charCodeAt(0);
  let isAfterName = false;
  for (let at = 2; at < length; at++) {
    const byte = packet[at]!;
    const isName: boolean = at >= headerBytes && !isAfterName;
    // Lower-case the name. The length bytes of labels are unaffected, because they are below 64 and so never
    // look like letters.
    keyBytes[at] = isName && byte >= 0x41 && byte <= 0x5a ? byte + 0x20 : byte;
    if (isName && byte === 0) isAfterName = true;
  }
  return keyBytes.toString('latin1', 1, length);
}

/** Builds one response of at most `bytesMax` bytes. Answers have to be added before all authority records. */
export class ResponseWriter {
  readonly #query: DnsQuery;
  readonly #bytesMax: number;
  readonly #sections = { answers: [] as Buffer[], authorities: [] as Buffer[], additionals: [] as Buffer[] };
  /** The offset in the response of each name that later records can point to. */
  readonly #offsets = new Map<string, number>();
  /**
   * The records that are already in the response, used to skip duplicates. Several instances may have the
   * same address.
   */
  readonly #present = new Set<string>();
  #answerEnd: number;
  #length: number;

  constructor(query: DnsQuery, bytesMax: number) {
    this.#query = query;
    this.#bytesMax = bytesMax;
    this.#answerEnd = headerBytes + query.question.length;
    this.#length = this.#answerEnd + (query.hasEdns ? optionBytes : 0);
    if (query.question.length > 0) this.#offsets.set(query.labels.join('.'), headerBytes);
  }

  /**
   * Adds an answer together with its additional records. If they do not all fit, it adds nothing and returns
   * false. An answer is skipped if the name that it points to, such as an SRV target, is not a valid DNS
   * name, or if its port is out of range.
   */
  addAnswer(answer: DnsRecord, additionals: readonly DnsRecord[] = []): boolean {
    // API clients can register names that are invalid in DNS. A record that points to such a name would make
    // the whole response unreadable.
    if (!hasValidTarget(answer)) return true;
    const key = keyOf(answer);
    if (this.#present.has(key)) return true;
    const encoded = this.#encode(answer);
    const target = targetOf(answer);
    const targetKey = target?.toLowerCase();
    // The target name is at the end of the encoded record. Remember its offset, so that additional records
    // can point to it.
    const targetAt = this.#answerEnd + encoded.length - nameBytes(target);
    const isNewTarget = targetKey !== undefined && !this.#offsets.has(targetKey) && targetAt <= pointerMax;
    if (isNewTarget) this.#offsets.set(targetKey, targetAt);
    const added = additionals.filter((record) => !this.#present.has(keyOf(record)));
    const others = added.map((record) => this.#encode(record));
    const size = encoded.length + others.reduce((sum, { length }) => sum + length, 0);
    if (this.#length + size > this.#bytesMax) {
      if (isNewTarget) this.#offsets.delete(targetKey);
      return false;
    }
    this.#length += size;
    this.#answerEnd += encoded.length;
    this.#sections.answers.push(encoded);
    this.#sections.additionals.push(...others);
    for (const record of [answer, ...added]) this.#present.add(keyOf(record));
    return true;
  }

  /** Adds an authority or additional record if it fits, and silently skips it otherwise. */
  addOptional(section: 'authorities' | 'additionals', record: DnsRecord): void {
    const encoded = this.#encode(record);
    if (this.#length + encoded.length > this.#bytesMax) return;
    this.#length += encoded.length;
    this.#sections[section].push(encoded);
  }

  finish({ rcode, authoritative, recursionAvailable, truncated = false }: ResponseOptions): Buffer {
    const { id, repeatedFlags, question, hasEdns } = this.#query;
    const { answers, authorities, additionals } = this.#sections;
    const code = rcodes[rcode];
    const header = Buffer.allocUnsafe(headerBytes);
    header.writeUInt16BE(id, 0);
    const flags = [
      [isResponse, true],
      [0x0400, authoritative],
      [0x0200, truncated],
      [0x0080, recursionAvailable],
    ] as const;
    const set = flags.reduce((sum, [bit, isSet]) => sum | (isSet ? bit : 0), repeatedFlags | (code & 15));
    header.writeUInt16BE(set, 2);
    header.writeUInt16BE(question.length > 0 ? 1 : 0, 4);
    header.writeUInt16BE(answers.length, 6);
    header.writeUInt16BE(authorities.length, 8);
    header.writeUInt16BE(additionals.length + (hasEdns ? 1 : 0), 10);
    const option = Buffer.alloc(hasEdns ? optionBytes : 0);
    if (hasEdns) {
      option.writeUInt16BE(41, 1);
      option.writeUInt16BE(ednsBytes, 3);
      option[5] = code >> 4;
    }
    return Buffer.concat([header, question, ...answers, ...authorities, ...additionals, option]);
  }

  /** Encodes a record, replacing its owner name with a pointer if the response already contains that name. */
  #encode(record: DnsRecord): Buffer {
    const encoded = encodeRecord(record);
    const offset = this.#offsets.get(record.name.toLowerCase());
    if (offset === undefined) return encoded;
    const compressed = encoded.subarray(endOfName(encoded, 0) - 2);
    // Copy before writing the pointer, because the cached encoding with the full name is reused for other
    // responses.
    const result = Buffer.from(compressed);
    result.writeUInt16BE(0xc000 | offset);
    return result;
  }
}

const encodedRecords = new WeakMap<DnsRecord, Buffer>();

/**
 * Encodes a DNS record and caches the bytes, because the same record is needed several times while a response
 * is built.
 */
function encodeRecord(record: DnsRecord): Buffer {
  const known = encodedRecords.get(record);
  if (known !== undefined) return known;
  const encoded = dnsPacket.encode({ answers: [record] }).subarray(headerBytes);
  encodedRecords.set(record, encoded);
  return encoded;
}

/** Returns the target name of an SRV, NS or CNAME record, which comes last in the encoded record. */
function targetOf(record: DnsRecord): string | undefined {
  if (record.type === 'SRV') return record.data.target;
  return record.type === 'NS' || record.type === 'CNAME' ? record.data : undefined;
}

function hasValidTarget(record: DnsRecord): boolean {
  if (record.type === 'SRV' && (record.data.port < 0 || record.data.port > 65_535)) return false;
  const target = record.type === 'PTR' ? record.data : targetOf(record);
  return target === undefined || isDomainName(target);
}

/** Whether DNS can represent this name: labels have 1 to 63 bytes, and the name at most 253. */
export function isDomainName(name: string): boolean {
  const sizes = name.split('.').map((label) => Buffer.byteLength(label));
  return Buffer.byteLength(name) <= 253 && sizes.every((size) => size > 0 && size < 64);
}

function nameBytes(name: string | undefined): number {
  return name === undefined ? 0 : Buffer.byteLength(name) + 2;
}

function keyOf(record: DnsRecord): string {
  return encodeRecord(record).toString('latin1');
}
