/**
 * One simulated API client. It writes values, most of them with an idempotency key, and repeats some writes
 * at the same or another server. It reads in all three consistency modes. All operations and answers are
 * recorded in the history.
 */
import { type ErrorCode, isExpected } from '../../../proto/errors.ts';
import type { IdempotencyKey, ReadMode, Rpc } from '../../../proto/rpc/rpc.ts';
import type { CatalogCommand } from '../../../proto/schema/command.ts';
import { valueCheck } from '../checkers/values.ts';
import type { SeededRandom } from '../machine/random.ts';
import { Caller } from './caller.ts';
import type { PendingOperation } from './client-history.ts';
import type { RaftCluster } from './cluster.ts';

/** Errors after which a write has not taken effect. After all others it may have. */
export const certainFailures: readonly ErrorCode[] = [
  'NO_LEADER',
  'NOT_LEADER',
  'BUSY',
  'NO_SERVERS',
  'TOO_LARGE',
];
const attemptsMax = 3;

type Answer = { readonly index: number; readonly offset: number };

interface Write {
  readonly key: string;
  readonly value: string;
  readonly idempotencyKey: IdempotencyKey | null;
  readonly ticket: PendingOperation;
  readonly errors: ErrorCode[];
  /** The server that gets it. Default: any. */
  readonly site: string | undefined;
  answer: Answer | null;
}

export class SimClient {
  readonly #name: string;
  readonly #cluster: RaftCluster;
  readonly #random: SeededRandom;
  readonly #caller: Caller;
  #writes = 0;
  #value = '';
  #stopped = false;

  constructor(name: string, cluster: RaftCluster) {
    this.#name = name;
    this.#cluster = cluster;
    this.#random = cluster.random.fork(name);
    this.#caller = new Caller(cluster.system, name);
  }

  start(): void {
    this.#run().catch((error: unknown) => this.#cluster.system.noteBug(this.#name, error));
  }

  /** Starts one operation at this server. */
  sendTo(site: string): void {
    if (this.#stopped) return;
    const operation = this.#random.chance(0.4) ? this.#write(site) : this.#read(site);
    operation.catch((error: unknown) => this.#cluster.system.noteBug(this.#name, error));
  }

  /** Starts no new operations. */
  stop(): void {
    this.#stopped = true;
  }

  async #run(): Promise<void> {
    const random = this.#random;
    for (;;) {
      await this.#pause(random.between(0, 2 * this.#thinkMs()));
      if (this.#stopped) return;
      if (random.chance(0.6)) await this.#write();
      else await this.#read();
    }
  }

  async #write(site?: string): Promise<void> {
    const { history, values } = this.#cluster;
    const random = this.#random;
    this.#writes += 1;
    const name = `${this.#name}-${this.#writes}`;
    if (this.#value === '' || random.chance(0.9)) this.#value = name;
    const value = this.#value;
    const key = this.#pickKey();
    const ticket = history.invoke(key, { kind: 'write', value });
    values.invoked(value);
    const idempotencyKey = random.chance(0.85) ? { client: this.#name, key: name } : null;
    const write: Write = { key, value, idempotencyKey, ticket, errors: [], answer: null, site };
    if (idempotencyKey === null) await this.#send(write);
    else if (random.chance(0.2)) {
      const copies = Array.from({ length: random.int(2, 4) }, () => this.#send(write));
      await Promise.all(copies);
    } else {
      for (let attempt = 0; attempt < attemptsMax && write.answer === null; attempt++) {
        await this.#send(write);
        if (write.answer === null) await this.#pause(random.between(0, 500));
      }
    }
    if (write.answer === null) this.#recordFailure(write);
    // A copy of the request that arrives late.
    else if (idempotencyKey !== null && random.chance(0.1)) {
      await this.#pause(random.between(0, 3_000));
      await this.#send(write);
    }
  }

  async #send(write: Write): Promise<void> {
    const { history, values, violations } = this.#cluster;
    const { key, value, idempotencyKey, ticket, site } = write;
    try {
      const answer = await this.#serverAt(site).call(
        'catalog.write',
        { body: registration(key, value), idempotencyKey },
        { timeoutMs: randomTimeoutMs(this.#random) },
      );
      if (write.answer === null) {
        write.answer = answer;
        history.answered(ticket);
        values.acknowledged(key, value, answer.offset);
      } else {
        const first = write.answer;
        violations.check(
          first.index === answer.index && first.offset === answer.offset,
          'first answer',
          () =>
            `the write of ${value} was answered with ${JSON.stringify(first)}, and its repetition with ${JSON.stringify(answer)}`,
        );
      }
    } catch (error) {
      if (!isExpected(error)) throw error;
      write.errors.push(error.code);
    }
  }

  #recordFailure({ value, errors, ticket }: Write): void {
    const { history, values } = this.#cluster;
    if (errors.every((code) => certainFailures.includes(code))) {
      history.refused(ticket);
      values.refused(value);
    } else history.unknown(ticket);
  }

  async #read(site?: string): Promise<void> {
    const { history, values } = this.#cluster;
    const random = this.#random;
    const mode: ReadMode = random.pick(['default', 'consistent', 'stale']);
    const node = this.#pickKey();
    // A stale read may return an older value, so it is not part of the history. Its value must match its
    // offset.
    const ticket = mode === 'stale' ? null : history.invoke(node, { kind: 'read', value: null });
    try {
      const options = {
        maxStaleMs: random.chance(0.5) ? null : 1_000,
        timeoutMs: random.between(300, 5_000),
      };
      const { value, offset } = await readValue(this.#serverAt(site), node, mode, options);
      if (ticket !== null) history.answered(ticket, value);
      values.read(node, value, offset);
    } catch (error) {
      if (!isExpected(error)) throw error;
      if (ticket !== null) history.unknown(ticket);
    }
  }

  #pickKey(): string {
    return `ext-${this.#random.int(0, this.#cluster.configuration.keys)}`;
  }

  #serverAt(site: string | undefined): Rpc {
    return this.#caller.at(site ?? this.#random.pick(this.#cluster.servers).host.site);
  }

  /** Average time between two operations. It is shorter while there were fewer than configured. */
  #thinkMs(): number {
    const { clock, configuration, history } = this.#cluster;
    const { clients, operationsPerSecond } = configuration;
    const averageMs = (1_000 * clients) / operationsPerSecond;
    return history.length < (clock.nowMs() / 1_000) * operationsPerSecond ? averageMs / 10 : averageMs;
  }

  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.#caller.process.after(delayMs, resolve));
  }
}

/** Some calls outlast the 7 s for which a server holds them while it has no leader. */
function randomTimeoutMs(random: SeededRandom): number {
  return random.chance(0.3) ? 12_000 : random.between(300, 5_000);
}

/**
 * Reads the value of an external node from one server. `offset` is that of the last event that the answer
 * includes.
 */
export async function readValue(
  server: Rpc,
  node: string,
  mode: ReadMode,
  { maxStaleMs, timeoutMs }: { readonly maxStaleMs: number | null; readonly timeoutMs: number },
): Promise<{ readonly value: string | null; readonly offset: number }> {
  const params = { query: { of: 'nodeChecks', node }, mode, maxStaleMs } as const;
  const { rows, offset } = await server.call('catalog.query', params, { timeoutMs });
  return { value: rows.checks.find(({ id }) => id === valueCheck)?.status ?? null, offset };
}

/** An external node with one check, whose status is the value. Each write makes an event. */
export function registration(name: string, value: string): CatalogCommand {
  return {
    kind: 'catalog.register',
    node: {
      name,
      id: '',
      address: '10.9.9.9',
      datacenter: 'dc1',
      taggedAddresses: null,
      meta: null,
      skipUpdate: false,
    },
    service: null,
    checks: [
      {
        node: name,
        id: valueCheck,
        name: valueCheck,
        notes: '',
        status: value,
        output: '',
        serviceId: '',
        serviceName: '',
        serviceTags: [],
        type: '',
        definition: {},
      },
    ],
  };
}
