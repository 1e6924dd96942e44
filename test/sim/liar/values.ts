/**
 * Chooses the texts and numbers of one lie by the name of their field. Random values would be refused at the
 * first check, so most values are real names, ids, addresses and indexes, and most fields of one lie describe
 * the same member and the same service.
 */
import type { Member } from '../../../agent/gossip/core/membership.ts';
import { builtInChecks } from '../../../proto/schema/built-in-checks.ts';
import type { SeededRandom } from '../machine/random.ts';
import { liarServices, liarSite, services, targetName } from './fleet.ts';

export type Identity = Pick<Member, 'name' | 'address' | 'tags'>;

/** What a client host can read with its token and its gossip key. */
export interface Knowledge {
  readonly self: Identity;
  /** Includes the liar. */
  readonly members: readonly Identity[];
  /** Members that do not exist. */
  readonly invented: readonly Identity[];
  /** The member that most lies are about, if there is one. */
  readonly victim: Identity | null;
  /** As `raftStatus` of a server. */
  raft(): Readonly<Record<string, unknown>>;
  incarnation(name: string): number;
  wallMs(): number;
  /** Rises with each call, as revisions and Lamport times must. */
  next(): number;
}

const serviceNames = [...new Set([...services.map(({ name }) => name), ...liarServices, 'consul'])];
const builtInIds = Object.values(builtInChecks).map(({ id }) => id);
const durationsMs = [0, 0, 1, 900, 6_000, 70_000, 3_600_000, 30_000_000_000];

type Rule<Value> = readonly [field: RegExp, draw: (values: Values) => Value];
const oneOf =
  <Value>(...choices: Value[]) =>
  ({ random }: Values) =>
    random.pick(choices);

/** The first rule that fits the field applies. */
const textRules: readonly Rule<string>[] = [
  [/(^\.node|identity\.node|body\.node(\.name)?|observer)$/, (values) => values.speaker.name],
  [/(^\.nodeId|identity\.nodeId|body\.node\.id)$/, (values) => values.speaker.tags.id!],
  [/match\.node$/, (values) => values.random.pick([values.speaker.name, values.speaker.name, '*', 'a?', ''])],
  [/match\.(service|check|tag)$/, oneOf('', '', '', '*')],
  [/match\.labels\.(?!key$)/, oneOf('', '*')],
  [/target$/, oneOf(targetName)],
  [/site$/i, oneOf('porto', 'porto', liarSite, '')],
  [/results\.check$/, oneOf('port')],
  [/kinds$/, oneOf('node.failed', 'problem.opened')],
  [/serviceId$/, (values) => values.random.pick(['', values.service(), values.service()])],
  [/(service\.?(id|name)?|services(\.id|\.name)?)$/i, (values) => values.service()],
  [/(check\.?(id|name)?|checks(\.id|\.name)?|outputs\.key)$/i, (values) => values.check()],
  [/(node|nodes|name|from|param|server|depends_on|members)$/i, (values) => values.member().name],
  [/(nodeId|\.id|\.to|copy_of)$/i, (values) => values.member().tags.id!],
  [/(address|host)$/i, (values) => values.address().host],
  [/(datacenter|dc)$/i, oneOf('dc1', 'dc1', 'dc1', 'dc2')],
  [/(status|statuses|states)$/i, oneOf('passing', 'passing', 'critical', 'critical', 'warning', 'stale')],
  [/logId$/, ({ known }) => String(known.raft().log_id)],
  [/clusterId$/, ({ known }) => String(known.raft().cluster_id)],
  [/(journalId|run|instance)$/, oneOf('one', 'one', 'two')],
  [/key$/, oneOf('team', 'team', 'depends_on', 'zone', 'datacenter', 'node', 'service', 'site')],
  [/(tags|team|zone)$/i, oneOf(...services.map(({ team }) => team))],
  [/(interval|timeout|ttl|after|period)$/i, oneOf('0s', '1s', '10s', '1000h')],
  [/minPassing$/, oneOf('0%', '50%', '100%')],
  [/type$/, oneOf('tcp', 'ttl', 'alias', '')],
  [/signal$/, oneOf('SIGKILL')],
  [/hash/i, ({ random }) => Buffer.from(random.bytes(32)).toString('hex')],
  [/(expression|filter|query|kind)$/, oneOf('')],
  [/rc_\w+$/, oneOf('0', '1', '3', '8300', '8300')],
];

const numberRules: readonly Rule<number>[] = [
  [/(revision|sequence|ltime)$/i, ({ known }) => known.next()],
  [/incarnation$/, (values) => values.near(values.known.incarnation(values.member().name))],
  [
    /(wallMs|\.At)$/i,
    ({ known, random }) => known.wallMs() + random.pick([-1, 1]) * random.pick(durationsMs),
  ],
  [/silence\.durationMs$/, oneOf(70_000, 3_600_000, 3_600_000, 30_000_000_000)],
  [/(Ms|Ns)$/, oneOf(...durationsMs)],
  [/index$/i, (values) => values.near(Number(values.known.raft().commit_index))],
  [/(offset|after|before)$/i, (values) => values.near(Number(values.known.raft().last_offset))],
  [/port$/i, (values) => values.address().port],
  [/$/, oneOf(0, 1, 1, 2, 3, 100)],
];

export class Values {
  readonly random: SeededRandom;
  readonly known: Knowledge;
  /** The member as which the liar speaks. */
  readonly speaker: Identity;
  readonly #member: Identity;
  /** The member whose address the lie gives to `#member`. */
  readonly #located: Identity;
  readonly #service: string;
  /** The share of the fields that do not fit the other fields. */
  readonly #oddShare: number;

  /** Equal generators give the same lie, but with the current incarnations, indexes and times. */
  constructor(random: SeededRandom, known: Knowledge) {
    const { self, members, invented, victim } = known;
    this.random = random;
    this.known = known;
    const other = victim ?? random.pick(members);
    this.#member = random.pick([self, other, other, other, random.pick(invented)]);
    this.#located = random.pick([this.#member, this.#member, self, random.pick(invented)]);
    const similar = [
      { ...self, name: self.name.toUpperCase() },
      { ...self, tags: invented[1]!.tags },
    ];
    this.speaker = random.chance(0.75) ? self : random.pick([this.#member, this.#member, ...similar]);
    const ofOther = services.filter(({ nodes }) => nodes.includes(other.name)).map(({ name }) => name);
    this.#service = random.pick([...serviceNames, ...ofOther, ...ofOther]);
    this.#oddShare = random.pick([0, 0, 0.03, 0.2]);
  }

  member(): Identity {
    return this.#isOdd() ? this.random.pick(this.known.members) : this.#member;
  }

  address(): Identity['address'] {
    return (this.#isOdd() ? this.random.pick(this.known.members) : this.#located).address;
  }

  service(): string {
    return this.#isOdd() ? this.random.pick(['', ...serviceNames]) : this.#service;
  }

  check(): string {
    if (this.random.chance(0.8)) return `${this.service()}-port`;
    const id = this.random.pick(builtInIds);
    return id.endsWith(':') ? id + this.service() : id;
  }

  text(field: string): string {
    const rule = this.#isOdd() ? undefined : textRules.find(([pattern]) => pattern.test(field));
    const text = (rule ?? this.random.pick(textRules))[1](this);
    return this.#isOdd()
      ? this.random.pick([text.toUpperCase(), `${text}/`, `${text}\ud800`, '', '*'])
      : text;
  }

  number(field: string): number {
    if (this.#isOdd()) return this.random.pick([0, 1, 2 ** 31, 2 ** 32 - 1, Number.MAX_SAFE_INTEGER]);
    return numberRules.find(([pattern]) => pattern.test(field))![1](this);
  }

  /**
   * How often a field that may be null is null. The servers refuse the silence of a host if it has a start or
   * a schedule.
   */
  nullShare(field: string): number {
    return field.startsWith('.silence.') ? 0.9 : 0.3;
  }

  near(real: number): number {
    return Math.max(0, real + this.random.pick([-1, 0, 0, 1, 1, 1, 1_000, 1_000_000]));
  }

  /** The items of a list or a map. */
  some<Item>(draw: () => Item): Item[] {
    return Array.from({ length: this.random.pick([0, 1, 1, 1, 2, 3]) }, draw);
  }

  #isOdd(): boolean {
    return this.random.chance(this.#oddShare);
  }
}
