/** DNS answers from a real catalog in memory, in virtual time. */
import dnsPacket, { type Answer, type Question } from 'dns-packet';
import type { Transport } from '../../../../agent/api/dns/message.ts';
import { type DnsContext, Responder } from '../../../../agent/api/dns/responder.ts';
import type { AgentConfig, DnsConfig } from '../../../../agent/config/agent-config.ts';
import { loadConfig } from '../../../../agent/config/load.ts';
import type { Member } from '../../../../agent/gossip/core/membership.ts';
import { fullAccess } from '../../../../proto/acl/access.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { Rpc, RpcCalls } from '../../../../proto/rpc/rpc.ts';
import type { OwnService } from '../../../../proto/schema/catalog.ts';
import { catalogRead } from '../../../../server/state/reads/catalog.ts';
import { resultOf } from '../../../../server/state/reads/read.ts';
import { FsmHarness, serviceOf } from '../../../server/fsm-harness.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

export interface Asked {
  readonly rcode: string;
  readonly answers: readonly string[];
  readonly authorities: readonly string[];
  readonly additionals: readonly string[];
  readonly truncated: boolean;
  readonly bytes: number;
}

export interface AskOptions {
  readonly edns?: number;
  readonly transport?: Transport;
}

interface Registered extends Partial<OwnService> {
  readonly status?: string;
}

type Query = RpcCalls['catalog.query'];
type Versions = RpcCalls['catalog.versions'];

export class DnsHarness {
  readonly clock = new VirtualClock();
  readonly fsmHarness = new FsmHarness();
  readonly members: Member[] = [];
  readonly bugs: unknown[] = [];
  readonly queries: Query['params'][] = [];
  access = fullAccess;
  /** Replaces the answer of the servers. */
  callServers: (params: Query['params']) => Promise<Query['answer']> = async ({ query, have }) => ({
    ...resultOf(catalogRead, this.fsmHarness.fsm.state, query, this.access, have),
    ...{ offset: 0, logId: '', knownLeader: true, lastContactMs: 0 },
  });
  readonly context: DnsContext;
  readonly responder: Responder;
  #config: AgentConfig;

  private constructor(config: AgentConfig) {
    this.#config = config;
    const rpc = {
      call: (method: string, params: Query['params'] & Versions['params']) => {
        if (method === 'catalog.versions') return this.#versions(params);
        this.queries.push(params);
        return this.callServers(params);
      },
    };
    this.context = {
      clock: this.clock,
      random: new SeededRandom('dns'),
      rpc: rpc as unknown as Rpc,
      membership: {
        members: () => [...this.members],
        member: (name) => this.members.find((member) => member.name === name),
      },
      config: () => this.#config,
      onBug: (error) => this.bugs.push(error),
    };
    this.responder = new Responder(this.context);
  }

  static async create(dns: Partial<DnsConfig> = {}): Promise<DnsHarness> {
    const { config } = await loadConfig({ paths: [], flags: { dev: true, node: 'agent-1' } });
    const harness = new DnsHarness(config!);
    harness.configure({ dns: { ...config!.dns, ...dns } });
    return harness;
  }

  async #versions({ queries, ...options }: Versions['params']): Promise<Versions['answer']> {
    const answers = await Promise.all(queries.map((query) => this.callServers({ query, ...options })));
    return { ...answers[0]!, versions: answers.map(({ index, rights }) => [index, rights]) };
  }

  get config(): AgentConfig {
    return this.#config;
  }

  configure(changes: Partial<AgentConfig>): void {
    this.#config = { ...this.#config, ...changes };
  }

  node(name: string, address: string, service: Registered | null = null, meta = {}): void {
    const { status, ...fields } = service ?? {};
    const check = {
      ...{ node: name, id: `${fields.id ?? fields.name}-check`, name: '', notes: '', output: '', type: '' },
      ...{ status: status ?? 'passing', serviceId: fields.id ?? fields.name ?? '', definition: {} },
      ...{ serviceName: fields.name ?? '', serviceTags: [] },
    };
    this.fsmHarness.commit({
      ...{ kind: 'catalog.register' },
      node: {
        ...{ name, id: '', address, meta },
        datacenter: 'dc1',
        taggedAddresses: null,
        skipUpdate: false,
      },
      service: service === null ? null : serviceOf(fields.id ?? fields.name!, fields),
      checks: service === null ? [] : [check],
    });
  }

  /** Instances on `prefix-1`, `prefix-2` …, with the addresses 10.0.0.1, 10.0.0.2 … */
  instances(name: string, count: number): void {
    for (let number = 1; number <= count; number++) {
      this.node(`${name}-${number}`, `10.0.${number >> 8}.${number & 255}`, { name, port: 1000 + number });
    }
  }

  loseServers(): void {
    this.callServers = async () => {
      throw new ExpectedError('NO_SERVERS');
    };
  }

  async ask(name: string, type = 'A', { edns, transport = 'udp' }: AskOptions = {}): Promise<Asked> {
    const response = await this.responder.answer(encodeQuery(name, type, edns), transport);
    return readResponse(response!);
  }
}

export function encodeQuery(name: string, type = 'A', edns?: number): Buffer {
  const option = { type: 'OPT', name: '.', udpPayloadSize: edns, flags: 0, options: [] } as unknown as Answer;
  return dnsPacket.encode({
    ...{ type: 'query', id: 7, flags: dnsPacket.RECURSION_DESIRED },
    questions: [{ name, type } as Question],
    additionals: edns === undefined ? [] : [option],
  });
}

export function readResponse(bytes: Uint8Array): Asked {
  const decoded = dnsPacket.decode(Buffer.from(bytes)) as dnsPacket.DecodedPacket & { rcode: string };
  const texts = (records: readonly Answer[] = []) =>
    records.flatMap((record) =>
      record.type === 'OPT' ? [] : [textOf(record as Exclude<Answer, { type: 'OPT' }>)],
    );
  return {
    rcode: decoded.rcode,
    answers: texts(decoded.answers),
    authorities: texts(decoded.authorities),
    additionals: texts(decoded.additionals),
    truncated: decoded.flag_tc,
    bytes: bytes.length,
  };
}

/** `web.service.consul 0 A 10.0.0.1` */
function textOf({ name, ttl, type, data }: Exclude<Answer, { type: 'OPT' }>): string {
  const value = data as unknown;
  const text = Array.isArray(value)
    ? value.map(String).join('|')
    : typeof value === 'object'
      ? Object.values(value as object).join(' ')
      : String(value);
  return `${name} ${ttl} ${type} ${text}`;
}
