/** Answers DNS queries about the catalog. Everything that `dns/server.ts` loads with the first query. */
import { isExpected } from '../../proto/errors.ts';
import type { Clock, Random } from '../../proto/host.ts';
import type { Rpc } from '../../proto/rpc.ts';
import type { AgentConfig } from '../config/agent-config.ts';
import type { Membership } from '../gossip/membership.ts';
import { knownServers } from '../server-client/known-servers.ts';
import { CatalogReader, type Instance, type NodeRecord } from './catalog-reader.ts';
import { addressOfPointer, hexToAddress, type Lookup, parseLookup } from './lookup.ts';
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
import {
  type AnswerRecords,
  addressRecords,
  metaRecords,
  type RecordOptions,
  srvRecords,
  weightFactorOf,
} from './records.ts';
import { Recursor } from './recursor.ts';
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
const nameServersMax = 3;
/** CNAME records in a row that are followed in the catalog. They may form a loop. */
const aliasesMax = 3;
/** An answer is used again for this many times the time that it took. */
const reuseFactor = 4;
const reuseMsMax = 250;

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
  readonly authorities?: readonly DnsRecord[];
}

const nameError: Reply = { rcode: 'NXDOMAIN', answers: [], optional: [] };
const noRecords: Reply = { rcode: 'NOERROR', answers: [], optional: [] };

export class Responder {
  readonly #context: DnsContext;
  readonly #catalog: CatalogReader;
  readonly #recursor: Recursor;
  /** In progress, or just given. */
  readonly #answers = new Map<string, Promise<Uint8Array>>();
  #pending = 0;

  constructor(context: DnsContext) {
    const { clock, rpc, config } = context;
    this.#context = context;
    this.#catalog = new CatalogReader({
      clock,
      rpc,
      settings: () => ({ ...config().dns, pendingStatus: config().pendingStatus }),
    });
    this.#recursor = new Recursor(() => ({
      servers: config().recursors,
      timeoutMs: config().dns.recursorTimeoutMs,
    }));
  }

  /** Null for packets that must not be answered. Never rejects. */
  async answer(packet: Uint8Array, transport: Transport): Promise<Uint8Array | null> {
    const query = readQuery(packet);
    if (query === null) return null;
    if (query.rejected !== null) return this.#failure(query, query.rejected);
    if (this.#pending >= pendingMax) return this.#failure(query, 'SERVFAIL');
    this.#pending++;
    try {
      return repeatFor(await this.#answerOnce(query, packet, transport), query);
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
  #answerOnce(query: DnsQuery, packet: Uint8Array, transport: Transport): Promise<Uint8Array> {
    const { clock } = this.#context;
    const key = `${transport} ${queryKey(packet, query)}`;
    const known = this.#answers.get(key);
    if (known !== undefined) return known;
    const startMs = clock.nowMs();
    const answer = this.#answer(query, packet, transport);
    this.#answers.set(key, answer);
    const forget = () => void this.#answers.delete(key);
    answer.then((response) => {
      const reuseMs = Math.min(reuseMsMax, (clock.nowMs() - startMs) * reuseFactor);
      const isReusable = hasAnswers(response) && reuseMs > 0 && this.#answers.size < pendingMax;
      if (isReusable) clock.after(reuseMs, forget);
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
      return this.#write(query, transport, domain, reply);
    }
    const address = addressOfPointer(labels);
    if (address !== null && (query.type === 'PTR' || query.type === 'ANY')) {
      const reply = await this.#pointers(address, name);
      // REFUSED would cost a client with musl five seconds if its resolver forwards these queries to the agent.
      const isFinal = reply !== nameError || !this.#recursor.isUsed;
      if (isFinal) return this.#write(query, transport, labels.slice(1).join('.'), reply);
    }
    const recursive = await this.#recursor.forward(packet, transport);
    if (recursive !== null) return recursive;
    return this.#failure(query, this.#recursor.isUsed ? 'SERVFAIL' : 'REFUSED');
  }

  #domainOf(name: string): string | undefined {
    return this.#context.config().dnsDomains.find((one) => name === one || name.endsWith(`.${one}`));
  }

  async #lookUp(query: Omit<LookupOptions, 'ttl'>, domain: string): Promise<Reply> {
    const { dns, datacenter } = this.#context.config();
    const lookup = parseLookup(query.name.split('.').slice(0, -domain.split('.').length), datacenter);
    const options = { ...query, ttl: dns.nodeTtl };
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
        const node = await this.#node(lookup.node);
        if (node === undefined) return nameError;
        const texts = metaRecords(node, options);
        const answers = addressRecords(node.address, options);
        if (query.type === 'TXT' || query.type === 'ANY') return replyWith([...answers, ...texts]);
        return {
          ...replyWith(await this.#resolved(answers, options)),
          optional: dns.nodeMetaTxt ? texts : [],
        };
      }
      case 'service': {
        const ttl = serviceTtl(dns.serviceTtl, lookup.service);
        // As in Consul, an instance that has this name as its address gets the address of its node.
        const instances = (await this.#instances(lookup)).map((instance) =>
          instance.address === query.name ? { ...instance, address: '' } : instance,
        );
        if (instances.length === 0) return nameError;
        if (query.type === 'SRV') {
          const weightFactor = weightFactorOf(instances);
          const suffix = `${datacenter}.${domain}`;
          const srv = { ...options, ttl, suffix, weightFactor };
          return { ...noRecords, answers: instances.map((instance) => srvRecords(instance, srv)) };
        }
        return replyWith(await this.#serviceAddresses(instances, { ...options, ttl }));
      }
    }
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
  async #node(name: string): Promise<NodeRecord | undefined> {
    try {
      return (await this.#catalog.node(name)).items[0];
    } catch (error) {
      const member = this.#context.membership.member(name);
      if (!isExpected(error) || member === undefined) throw error;
      return { name, address: member.address.host, meta: {} };
    }
  }

  /** In an order that is the same for each answer of this agent, but not the same for all agents. */
  async #instances({ service, tag }: Lookup & { of: 'service' }): Promise<readonly Instance[]> {
    const { dns, nodeName } = this.#context.config();
    const read = await this.#catalog.service(service);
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
    const names = await this.#namesOf(
      address.includes(':') ? new URL(`http://[${address}]`).hostname.slice(1, -1) : address,
    );
    if (names.length === 0) return nameError;
    return replyWith(
      names.map((found) => ({ name, type: 'PTR', ttl: dns.nodeTtl, data: `${found}.${dnsDomains[0]}` })),
    );
  }

  /** Without a server, from gossip. */
  async #namesOf(address: string): Promise<readonly string[]> {
    const { datacenter } = this.#context.config();
    try {
      return (await this.#catalog.namesOf(address, datacenter)).items;
    } catch (error) {
      if (!isExpected(error)) throw error;
      const members = this.#context.membership.members().filter((member) => member.address.host === address);
      return members.map((member) => `${member.name}.node.${datacenter}`);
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
    const { refresh, retry, expire, minTtl } = soa;
    const data = {
      mname: `ns.${domain}`,
      rname: `hostmaster.${domain}`,
      serial: Math.floor(this.#context.clock.wallMs() / 1000),
      refresh,
      retry,
      expire,
      minimum: minTtl,
    };
    return { name: domain, type: 'SOA', ttl: minTtl, data };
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

function replyWith(records: readonly DnsRecord[]): Reply {
  return { ...noRecords, answers: records.map((answer) => ({ answer, additionals: [] })) };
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
