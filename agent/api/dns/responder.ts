/**
 * Answers DNS queries from the catalog. `dns/server.ts` only loads this module when the first query arrives.
 */
import { LRUCache } from 'lru-cache';
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock, Random } from '../../../proto/runtime/host.ts';
import { startRead } from '../../../proto/runtime/slices/scheduler.ts';
import { preferred } from '../../../proto/schema/consul-status.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import type { Membership } from '../../gossip/core/membership.ts';
import { knownServers } from '../../link/servers/known-servers.ts';
import { CatalogReader, type Instance, type NodeRecord } from './catalog-reader.ts';
import { addressOfPointer, hexToAddress, parseLookup } from './lookup.ts';
import {
  type DnsQuery,
  type DnsRecord,
  hasAnswers,
  queryKey,
  type Rcode,
  ResponseWriter,
  readQuery,
  repeatFor,
  type Transport,
} from './message.ts';
import { PreparedResponse } from './prepared-response.ts';
import {
  type AnswerRecords,
  addressRecords,
  metaRecords,
  type RecordOptions,
  srvRecords,
  weightFactorOf,
} from './records.ts';
import { Recursor } from './recursor.ts';
import type { Lease, Read } from './result-cache.ts';
import { shuffled, stableOrder } from './selection.ts';

export interface DnsContext {
  /** Called with the response code of each answer. */
  onAnswer?(code: number): void;
  readonly clock: Clock;
  readonly random: Random;
  readonly rpc: Rpc;
  readonly membership: Pick<Membership, 'members' | 'member'>;
  /** The current configuration, also after a reload. */
  config(): AgentConfig;
  onBug(error: unknown, where: string): void;
}

/** Maximum size of a message over TCP. */
const tcpBytesMax = 65_535;
/**
 * Maximum number of queries that wait for servers or recursors. Further queries get SERVFAIL, so that a flood
 * cannot use up memory.
 */
const pendingMax = 1_000;
/**
 * Number of service instances from which building an answer counts as slow. Such an answer is queued and
 * built in a later time slice of the event loop, so that many of them together do not block the agent.
 */
const manyInstances = 100;
const nameServersMax = 3;
/**
 * Maximum number of CNAME records in a row that are followed within the catalog, because they may form a
 * loop.
 */
const aliasesMax = 3;
/**
 * Factor for how long an answer is reused for equal queries: this many times as long as it took to build, but
 * at most `reuseMsMax`. An answer that took 10 ms is reused for 40 ms.
 */
const reuseFactor = 4;
const reuseMsMax = 250;
/** Memory limit for the cache of encoded DNS responses, in bytes. */
const preparedBytesMax = 16 * 1024 * 1024;

interface Prepared {
  readonly response: PreparedResponse;
  readonly lease: Lease;
  readonly config: AgentConfig;
}

interface LookupOptions extends RecordOptions {
  /** Number of CNAME records that led to this name. */
  readonly aliases: number;
}

interface Reply {
  readonly rcode: Rcode;
  /** The answers. If they do not all fit into the response, the first ones are sent. */
  readonly answers: readonly AnswerRecords[];
  /** Additional records that are only sent if there is room. */
  readonly optional: readonly DnsRecord[];
  /**
   * Says until when the catalog data behind this reply counts as up to date, which allows caching the reply.
   * It is absent if the reply also depends on anything else.
   */
  readonly lease?: Lease | undefined;
}

const nameError: Reply = { rcode: 'NXDOMAIN', answers: [], optional: [] };
const noRecords: Reply = { rcode: 'NOERROR', answers: [], optional: [] };

export class Responder {
  readonly #context: DnsContext;
  readonly #catalog: CatalogReader;
  readonly #recursor: Recursor;
  /**
   * Answers that are being built or were just sent, keyed by `queryKey`, so that equal queries can share
   * them.
   */
  readonly #answers = new Map<string, Promise<Uint8Array>>();
  readonly #prepared = new LRUCache<string, Prepared>({ maxSize: preparedBytesMax });
  #lastSoa: { readonly record: DnsRecord; readonly serial: number; readonly soa: object } | null = null;
  #pending = 0;

  constructor(context: DnsContext) {
    const { clock, rpc, config } = context;
    this.#context = context;
    this.#catalog = new CatalogReader({
      clock,
      rpc,
      settings: () => config().dns,
      pendingStatus: () => config().pendingStatus,
    });
    this.#recursor = new Recursor(config);
  }

  /** Returns the response to a query packet, or null if the packet must not be answered. Never rejects. */
  async answer(packet: Uint8Array, transport: Transport): Promise<Uint8Array | null> {
    const key = queryKey(packet, transport);
    const prepared = this.#prepared.get(key);
    if (prepared !== undefined) {
      const { config, random } = this.#context;
      if (prepared.config === config() && this.#catalog.reuse(prepared.lease))
        return prepared.response.for(packet, random);
      this.#prepared.delete(key);
    }
    const query = readQuery(packet);
    if (query === null) return null;
    if (query.rejected !== null) return this.#failure(query, query.rejected);
    if (this.#pending >= pendingMax) return this.#failure(query, 'SERVFAIL');
    this.#pending++;
    try {
      return repeatFor(await this.#answerOnce(key, query, packet, transport), query);
    } catch (error) {
      if (!isExpected(error)) this.#context.onBug(error, 'DNS');
      return this.#failure(query, 'SERVFAIL');
    } finally {
      this.#pending--;
    }
  }

  /**
   * Builds the answer to a query, and shares it with equal queries that arrive at the same time or in the
   * next milliseconds. This keeps a flood of queries for a large service from using the whole CPU.
   */
  #answerOnce(key: string, query: DnsQuery, packet: Uint8Array, transport: Transport): Promise<Uint8Array> {
    const { clock } = this.#context;
    const known = this.#answers.get(key);
    if (known !== undefined) return known;
    const startMs = clock.nowMs();
    const answer = this.#answer(query, packet, transport);
    this.#answers.set(key, answer);
    const forget = () => void this.#answers.delete(key);
    answer.then((response) => {
      const reuseMs = Math.min(reuseMsMax, (clock.nowMs() - startMs) * reuseFactor);
      const isReusable = hasAnswers(response) && reuseMs > 0 && this.#answers.size < pendingMax;
      if (isReusable && !this.#prepared.has(key)) clock.after(reuseMs, forget);
      else forget();
    }, forget);
    return answer;
  }

  async #answer(query: DnsQuery, packet: Uint8Array, transport: Transport): Promise<Uint8Array> {
    const { labels } = query;
    const name = labels.join('.');
    const domain = this.#domainOf(name);
    if (domain !== undefined) {
      const reply = await this.#lookUp({ name, type: query.type, aliases: 0 }, domain);
      const write = () =>
        this.#prepare(packet, transport, reply, this.#write(query, transport, domain, reply));
      return this.#inSlice(reply.answers, write);
    }
    const address = addressOfPointer(labels);
    if (address !== null && (query.type === 'PTR' || query.type === 'ANY')) {
      let reply: Reply;
      try {
        reply = await this.#pointers(address, name);
      } catch (error) {
        // The servers are unavailable, but a recursor can still resolve public addresses. Only its positive
        // answers are used, because only the catalog can tell that an address has no name.
        const recursive = isExpected(error) ? await this.#recursor.forward(packet, transport) : null;
        if (recursive === null || !hasAnswers(recursive)) throw error;
        return recursive;
      }
      // Without recursors, answer NXDOMAIN instead of REFUSED. REFUSED would cost a musl client five seconds
      // if its resolver forwards reverse lookups to the agent.
      const isFinal = reply !== nameError || !this.#recursor.isUsed;
      const zone = labels.slice(1).join('.');
      if (isFinal) return this.#prepare(packet, transport, reply, this.#write(query, transport, zone, reply));
    }
    const recursive = await this.#recursor.forward(packet, transport);
    if (recursive !== null) return recursive;
    return this.#failure(query, this.#recursor.isUsed ? 'SERVFAIL' : 'REFUSED');
  }

  /**
   * Caches the encoded response for equal queries, if the reply has a `lease` that says how long its catalog
   * data stays valid. Returns `bytes` unchanged.
   */
  #prepare(
    packet: Uint8Array,
    transport: Transport,
    { lease, answers }: Reply,
    bytes: Uint8Array,
  ): Uint8Array {
    if (lease === undefined || answers.some(({ answer }) => answer.type === 'CNAME')) return bytes;
    const response = PreparedResponse.from(bytes);
    if (response === null) return bytes;
    // Estimate the memory use. The objects that describe the answers are larger than the bytes themselves.
    const size = 500 + packet.length + 6 * bytes.length;
    this.#prepared.set(
      queryKey(packet, transport),
      { response, lease, config: this.#context.config() },
      { size },
    );
    return bytes;
  }

  #domainOf(name: string): string | undefined {
    return this.#context.config().dnsDomains.find((one) => name === one || name.endsWith(`.${one}`));
  }

  async #lookUp(query: Omit<LookupOptions, 'ttl'>, domain: string): Promise<Reply> {
    const { dns, datacenter } = this.#context.config();
    const lookup = parseLookup(query.name.split('.').slice(0, -domain.split('.').length), datacenter);
    const options = { name: query.name, type: query.type, aliases: query.aliases, ttl: dns.nodeTtl };
    switch (lookup.of) {
      case 'domain':
        return this.#domainRecords(domain, options);
      case 'nothing':
        return noRecords;
      case 'unknown':
        return nameError;
      case 'address':
        return replyWith(addressRecords(hexToAddress(lookup.hex), options));
      case 'node': {
        const { items, lease } = await this.#node(lookup.node);
        const [node] = items;
        if (node === undefined) return nameError;
        const texts = metaRecords(node, options);
        const answers = addressRecords(node.address, options);
        if (query.type === 'TXT' || query.type === 'ANY') return replyWith([...answers, ...texts], lease);
        return {
          ...replyWith(await this.#resolved(answers, options), lease),
          optional: dns.nodeMetaTxt ? texts : [],
        };
      }
      case 'service': {
        const ttl = serviceTtl(dns.serviceTtl, lookup.service);
        const read = await this.#catalog.service(lookup.service);
        return this.#inSlice(read.items, () =>
          this.#serviceReply(read, lookup.tag, domain, { ...options, ttl }),
        );
      }
    }
  }

  /**
   * Calls the function `work` at once for few items. For many items, queues it for a later time slice of the
   * event loop. Otherwise hundreds of DNS queries that waited for the same catalog read would all continue in
   * one turn of the event loop. Rejects with TOO_MANY_READS.
   */
  #inSlice<Result>(items: readonly unknown[], work: () => Result): Result | Promise<Awaited<Result>> {
    return items.length < manyInstances ? work() : startRead(this.#context.clock, work);
  }

  async #serviceReply(
    read: Read<Instance>,
    tag: string,
    domain: string,
    options: LookupOptions,
  ): Promise<Reply> {
    const { dns, datacenter } = this.#context.config();
    const { lease } = read;
    // As in Consul, an instance whose address is the queried name itself uses its node's address instead,
    // which avoids a CNAME loop.
    // A remote host has no address, so its instances appear only if they have their own.
    const instances = this.#instances(read, tag)
      .map((instance) => (instance.address === options.name ? { ...instance, address: '' } : instance))
      .filter(({ address, nodeAddress }) => address !== '' || nodeAddress !== '');
    if (instances.length === 0 && read.isUnconfirmed) throw new ExpectedError('NO_SERVERS');
    if (instances.length === 0) return { ...nameError, lease };
    if (options.type === 'SRV') {
      const weightFactor = weightFactorOf(instances);
      const suffix = `${datacenter}.${domain}`;
      const srv = { ...options, suffix, weightFactor };
      return { ...noRecords, lease, answers: instances.map((instance) => srvRecords(instance, srv)) };
    }
    const isRandom = dns.aRecordLimit > 0 && instances.length > dns.aRecordLimit;
    const addresses = await this.#serviceAddresses(instances, options);
    return replyWith(addresses, isRandom ? undefined : lease);
  }

  async #serviceAddresses(instances: readonly Instance[], options: LookupOptions): Promise<DnsRecord[]> {
    const { aRecordLimit } = this.#context.config().dns;
    const addresses = [...new Set(instances.map(({ address, nodeAddress }) => address || nodeAddress))];
    const records = addresses.flatMap((address) => addressRecords(address, options));
    const limited =
      aRecordLimit === 0 ? records : shuffled(records, this.#context.random).slice(0, aRecordLimit);
    return this.#resolved(limited, options);
  }

  /**
   * Decides what to answer for a name whose records may include CNAMEs. If the records include IP addresses,
   * only those are returned. Otherwise it returns the first CNAME, because a name can have only one, along
   * with the addresses that the CNAME leads to, which stub resolvers need.
   */
  async #resolved(records: readonly DnsRecord[], options: LookupOptions): Promise<DnsRecord[]> {
    const alias = records.find((record) => record.type === 'CNAME');
    if (alias === undefined) return [...records];
    const addresses = records.filter((record) => record.type !== 'CNAME');
    if (addresses.length > 0) return addresses;
    const found = options.type === 'CNAME' ? [] : await this.#follow(String(alias.data), options);
    return [alias, ...found.map((record) => ({ ...record, ttl: options.ttl }))];
  }

  /**
   * Returns the records of a CNAME's target. A name in the agent's domain is looked up in the catalog,
   * because the recursors do not know it.
   */
  async #follow(target: string, { type, aliases }: LookupOptions): Promise<readonly DnsRecord[]> {
    const name = target.toLowerCase();
    const domain = this.#domainOf(name);
    if (domain === undefined) return this.#recursor.resolve(target, type);
    if (aliases >= aliasesMax) return [];
    const { answers } = await this.#lookUp({ name, type, aliases: aliases + 1 }, domain);
    return answers.map(({ answer }) => answer);
  }

  /** Looks up a node in the catalog. If no server answers, it falls back to the node's address in gossip. */
  async #node(name: string): Promise<Read<NodeRecord>> {
    try {
      return await this.#catalog.node(name);
    } catch (error) {
      const member = this.#context.membership.member(name);
      if (!isExpected(error) || member === undefined) throw error;
      return { items: [{ name, address: member.address.host, meta: {} }], current: false };
    }
  }

  /**
   * Selects the instances for an answer. Their order is the same in every answer of this agent, but differs
   * between agents.
   */
  #instances(read: Read<Instance>, tag: string): readonly Instance[] {
    const { dns, nodeName } = this.#context.config();
    const wanted = stableOrder(read, nodeName).filter(
      ({ passing, tags }) => (passing || !dns.onlyPassing) && (tag === '' || tags.includes(tag)),
    );
    return preferred(read.current ? wanted : this.#withoutFailedNodes(wanted), (each) => each.isInCommand);
  }

  /**
   * Removes instances whose node has failed or left according to gossip. Used when the catalog data may be
   * outdated. If that would remove all instances, all are kept, because then this agent is probably the one
   * that is cut off.
   */
  #withoutFailedNodes(instances: readonly Instance[]): readonly Instance[] {
    const { membership } = this.#context;
    const running = instances.filter(({ node }) => {
      const state = membership.member(node)?.state;
      return state !== 'failed' && state !== 'left';
    });
    return running.length === 0 ? instances : running;
  }

  async #pointers(address: string, name: string): Promise<Reply> {
    const { dnsDomains, dns } = this.#context.config();
    // The catalog stores IPv6 addresses in their short form, which `URL` produces.
    const { items: names, lease } = await this.#namesOf(
      address.includes(':') ? new URL(`http://[${address}]`).hostname.slice(1, -1) : address,
    );
    if (names.length === 0) return nameError;
    return replyWith(
      names.map((found) => ({ name, type: 'PTR', ttl: dns.nodeTtl, data: `${found}.${dnsDomains[0]}` })),
      lease,
    );
  }

  /**
   * Looks up the names of an address in the catalog, or in gossip if no server answers. Gossip lacks services
   * and external nodes, so if it has no match, the error is rethrown instead of reporting no name.
   */
  async #namesOf(address: string): Promise<Read<string>> {
    const { datacenter } = this.#context.config();
    try {
      return await this.#catalog.namesOf(address, datacenter);
    } catch (error) {
      if (!isExpected(error)) throw error;
      const members = this.#context.membership.members().filter((member) => member.address.host === address);
      if (members.length === 0) throw error;
      return { items: members.map((member) => `${member.name}.node.${datacenter}`), current: false };
    }
  }

  #domainRecords(domain: string, { type, ttl }: RecordOptions): Reply {
    const { datacenter } = this.#context.config();
    const suffix = `node.${datacenter}.${domain}`;
    const servers = knownServers(this.#context.membership, datacenter)
      .slice(0, nameServersMax)
      .map((server): AnswerRecords => {
        const target = `${server.name}.${suffix}`;
        return {
          answer: { name: domain, type: 'NS', ttl, data: target },
          additionals: addressRecords(server.address.host, { name: target, type: 'ANY', ttl }),
        };
      });
    const soa = { answer: this.#soa(domain), additionals: [] };
    if (type === 'NS') return { ...noRecords, answers: servers };
    if (type === 'SOA') return { ...noRecords, answers: [soa] };
    return type === 'ANY' ? { ...noRecords, answers: [soa, ...servers] } : noRecords;
  }

  /**
   * Returns the SOA record. It is also sent with empty answers, because its `min_ttl` limits how long
   * resolvers cache them.
   */
  #soa(domain: string): DnsRecord {
    const { soa } = this.#context.config().dns;
    const serial = Math.floor(this.#context.clock.wallMs() / 1000);
    const last = this.#lastSoa;
    // Reuse the same SOA record object while it is current, because the encoded bytes of a record are cached
    // per object.
    if (last?.serial === serial && last.soa === soa && last.record.name === domain) return last.record;
    const { refresh, retry, expire, minTtl } = soa;
    const data = {
      mname: `ns.${domain}`,
      rname: `hostmaster.${domain}`,
      serial,
      refresh,
      retry,
      expire,
      minimum: minTtl,
    };
    this.#lastSoa = { record: { name: domain, type: 'SOA', ttl: minTtl, data }, serial, soa };
    return this.#lastSoa.record;
  }

  #write(query: DnsQuery, transport: Transport, domain: string, reply: Reply): Uint8Array {
    const { dns } = this.#context.config();
    const { rcode, answers, optional } = reply;
    const bytesMax = transport === 'tcp' ? tcpBytesMax : query.udpBytesMax;
    const hasLimit = transport === 'udp' && !query.hasEdns && dns.udpAnswerLimit > 0;
    const most = hasLimit ? answers.slice(0, dns.udpAnswerLimit) : answers;
    const trial = new ResponseWriter(query, bytesMax);
    const firstLeftOut = most.findIndex(({ answer, additionals }) => !trial.addAnswer(answer, additionals));
    const sent = firstLeftOut === -1 ? most : most.slice(0, firstLeftOut);
    // The same answers are selected every time, but they are sent in random order, because many clients just
    // use the first address.
    const writer = new ResponseWriter(query, bytesMax);
    // glibc ignores addresses that come before their CNAME.
    const isAlias = ({ answer }: AnswerRecords) => answer.type === 'CNAME';
    const others = sent.filter((one) => !isAlias(one));
    const added = [...sent.filter(isAlias), ...shuffled(others, this.#context.random)].filter((one) =>
      writer.addAnswer(one.answer, one.additionals),
    );
    if (answers.length === 0) writer.addOptional('authorities', this.#soa(domain));
    for (const record of optional) writer.addOptional('additionals', record);
    return writer.finish({
      rcode,
      authoritative: true,
      recursionAvailable: this.#recursor.isUsed,
      truncated: dns.truncate && added.length < answers.length,
    });
  }

  #failure(query: DnsQuery, rcode: Rcode): Uint8Array {
    const recursionAvailable = this.#recursor.isUsed;
    return new ResponseWriter(query, query.udpBytesMax).finish({
      rcode,
      authoritative: false,
      recursionAvailable,
    });
  }
}

function replyWith(records: readonly DnsRecord[], lease?: Lease): Reply {
  return { ...noRecords, lease, answers: records.map((answer) => ({ answer, additionals: [] })) };
}

/**
 * Returns the TTL for a service: the entry for its exact name, else the entry with the longest matching
 * prefix such as `web*`, else 0.
 */
function serviceTtl(ttls: Readonly<Record<string, number>>, service: string): number {
  if (Object.hasOwn(ttls, service)) return ttls[service]!;
  const prefixes = Object.keys(ttls).filter(
    (key) => key.endsWith('*') && service.startsWith(key.slice(0, -1)),
  );
  const [longest] = prefixes.sort((a, b) => b.length - a.length);
  return longest === undefined ? 0 : ttls[longest]!;
}
