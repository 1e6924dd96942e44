/** Answers DNS queries about the catalog. Everything that `dns/server.ts` loads with the first query. */
import { LRUCache } from 'lru-cache';
import { ExpectedError, isExpected } from '../../proto/errors.ts';
import type { Clock, Random } from '../../proto/host.ts';
import type { Rpc } from '../../proto/rpc.ts';
import { startRead } from '../../proto/slices/scheduler.ts';
import type { AgentConfig } from '../config/agent-config.ts';
import type { Membership } from '../gossip/membership.ts';
import { knownServers } from '../server-client/known-servers.ts';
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
/** Queries that wait for servers or recursors. Further ones get SERVFAIL, so that a flood needs no memory. */
const pendingMax = 1_000;
/** Answers for this many instances are made in slices. */
const manyInstances = 100;
const nameServersMax = 3;
/** CNAME records in a row that are followed in the catalog. They may form a loop. */
const aliasesMax = 3;
/** An answer is used again for this many times the time that it took. */
const reuseFactor = 4;
const reuseMsMax = 250;
/** Limit for the memory of prepared responses. */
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
  /** If not all fit, the first ones are sent. */
  readonly answers: readonly AnswerRecords[];
  /** Sent if there is space. */
  readonly optional: readonly DnsRecord[];
  /** Of the read from which the reply follows; absent if it also depends on anything else. */
  readonly lease?: Lease | undefined;
}

const nameError: Reply = { rcode: 'NXDOMAIN', answers: [], optional: [] };
const noRecords: Reply = { rcode: 'NOERROR', answers: [], optional: [] };

export class Responder {
  readonly #context: DnsContext;
  readonly #catalog: CatalogReader;
  readonly #recursor: Recursor;
  /** In progress, or just given. */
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
    this.#recursor = new Recursor(() => ({
      servers: config().recursors,
      timeoutMs: config().dns.recursorTimeoutMs,
    }));
  }

  /** Null for packets that must not be answered. Never rejects. */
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
   * Equal queries at the same time get the same answer, and so do those of the next milliseconds: a flood of queries for a large
   * service takes only a part of the processor.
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
        // Public addresses keep their names without servers. But only the catalog can tell that an address has none.
        const recursive = isExpected(error) ? await this.#recursor.forward(packet, transport) : null;
        if (recursive === null || !hasAnswers(recursive)) throw error;
        return recursive;
      }
      // REFUSED would cost a client with musl five seconds if its resolver forwards these queries to the agent.
      const isFinal = reply !== nameError || !this.#recursor.isUsed;
      const zone = labels.slice(1).join('.');
      if (isFinal) return this.#prepare(packet, transport, reply, this.#write(query, transport, zone, reply));
    }
    const recursive = await this.#recursor.forward(packet, transport);
    if (recursive !== null) return recursive;
    return this.#failure(query, this.#recursor.isUsed ? 'SERVFAIL' : 'REFUSED');
  }

  /** Keeps `bytes` for equal queries if the reply has a lease, and returns them. */
  #prepare(
    packet: Uint8Array,
    transport: Transport,
    { lease, answers }: Reply,
    bytes: Uint8Array,
  ): Uint8Array {
    if (lease === undefined || answers.some(({ answer }) => answer.type === 'CNAME')) return bytes;
    const response = PreparedResponse.from(bytes);
    if (response === null) return bytes;
    // The objects for the answers are larger than their bytes.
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

  /** Hundreds of queries can wait for the same read, and then continue in the same turn. Rejects with TOO_MANY_READS. */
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
    // As in Consul, an instance that has this name as its address gets the address of its node.
    const instances = this.#instances(read, tag).map((instance) =>
      instance.address === options.name ? { ...instance, address: '' } : instance,
    );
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

  /** Clients that do not resolve names themselves need the addresses behind a CNAME. A name can have only one CNAME. */
  async #resolved(records: readonly DnsRecord[], options: LookupOptions): Promise<DnsRecord[]> {
    const alias = records.find((record) => record.type === 'CNAME');
    if (alias === undefined) return [...records];
    const addresses = records.filter((record) => record.type !== 'CNAME');
    if (addresses.length > 0) return addresses;
    const found = options.type === 'CNAME' ? [] : await this.#follow(String(alias.data), options);
    return [alias, ...found.map((record) => ({ ...record, ttl: options.ttl }))];
  }

  /** The records of the target of a CNAME. Recursors do not know the names of the catalog. */
  async #follow(target: string, { type, aliases }: LookupOptions): Promise<readonly DnsRecord[]> {
    const name = target.toLowerCase();
    const domain = this.#domainOf(name);
    if (domain === undefined) return this.#recursor.resolve(target, type);
    if (aliases >= aliasesMax) return [];
    const { answers } = await this.#lookUp({ name, type, aliases: aliases + 1 }, domain);
    return answers.map(({ answer }) => answer);
  }

  /** Without a server, gossip knows the address of a node too. */
  async #node(name: string): Promise<Read<NodeRecord>> {
    try {
      return await this.#catalog.node(name);
    } catch (error) {
      const member = this.#context.membership.member(name);
      if (!isExpected(error) || member === undefined) throw error;
      return { items: [{ name, address: member.address.host, meta: {} }], current: false };
    }
  }

  /** In an order that is the same for each answer of this agent, but not the same for all agents. */
  #instances(read: Read<Instance>, tag: string): readonly Instance[] {
    const { dns, nodeName } = this.#context.config();
    const wanted = stableOrder(read, nodeName).filter(
      ({ passing, tags }) => (passing || !dns.onlyPassing) && (tag === '' || tags.includes(tag)),
    );
    return read.current ? wanted : this.#withoutFailedNodes(wanted);
  }

  /** For instances that no leader keeps up to date. If all nodes seem to have failed, this agent is the one without a network. */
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
    // The catalog has IPv6 addresses in their short form.
    const { items: names, lease } = await this.#namesOf(
      address.includes(':') ? new URL(`http://[${address}]`).hostname.slice(1, -1) : address,
    );
    if (names.length === 0) return nameError;
    return replyWith(
      names.map((found) => ({ name, type: 'PTR', ttl: dns.nodeTtl, data: `${found}.${dnsDomains[0]}` })),
      lease,
    );
  }

  /** Without an answer of a server, from gossip. That lacks services and external nodes, so it cannot show that an address has no name. */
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

  /** Answers without records have it too, because its `min_ttl` limits how long resolvers keep them. */
  #soa(domain: string): DnsRecord {
    const { soa } = this.#context.config().dns;
    const serial = Math.floor(this.#context.clock.wallMs() / 1000);
    const last = this.#lastSoa;
    // The same object is encoded only once.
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
    // The selection is stable, the order is not: many clients use the first address.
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

/** The exact name wins, then the longest prefix such as `web*`; 0 without one. */
function serviceTtl(ttls: Readonly<Record<string, number>>, service: string): number {
  if (Object.hasOwn(ttls, service)) return ttls[service]!;
  const prefixes = Object.keys(ttls).filter(
    (key) => key.endsWith('*') && service.startsWith(key.slice(0, -1)),
  );
  const [longest] = prefixes.sort((a, b) => b.length - a.length);
  return longest === undefined ? 0 : ttls[longest]!;
}
