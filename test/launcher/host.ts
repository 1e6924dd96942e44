/** The launcher of real agents, for all tests and benchmarks. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { program } from './command.ts';
import { type Output, Program } from './program.ts';

export interface Ports {
  readonly http: number;
  readonly serf: number;
  readonly server: number;
  readonly dns: number;
}

export function portsFrom(first: number): Ports {
  return { http: first, serf: first + 1, server: first + 2, dns: first + 3 };
}

/** Variables that a process gets in addition to those of this one. */
export type Environment = Readonly<Record<string, string>>;

export interface HostOptions {
  /** The values of `--bind` and `--client`. Without them, and without `ports`, rollcall uses its defaults. */
  readonly bind?: string;
  readonly client?: string;
  readonly ports?: Ports;
  /** Comes before each command, such as `ip netns exec NAME`. It must replace itself with the command. */
  readonly prefix?: readonly string[];
  /** `packagedCommand` of a checkout, the launcher script of a package, or Consul. Default: this checkout. */
  readonly command?: readonly string[];
  readonly env?: Environment;
  /** Of the agent. Default: `keep`. */
  readonly output?: Output;
  /** The host that has run `init`. Requests carry its operator token. */
  readonly operator?: Host | 'self' | undefined;
}

/** These variables would lead an agent or a command away from the servers of the test. */
const foreignVariable = /_proxy$|^(ROLLCALL|CONSUL)_HTTP_/i;

/** One agent and its commands. `home` has the configuration in `etc/`, and the data directory in `data/`. */
export class Host {
  readonly name: string;
  readonly home: string;
  ports: Ports;
  /** The latest run of its agent. */
  agent: Program | undefined;
  readonly #options: HostOptions;
  #latestStart: Parameters<Host['start']> = [];

  constructor(name: string, home: string, options: HostOptions = {}) {
    this.name = name;
    this.home = home;
    this.ports = options.ports ?? { http: 8500, serf: 8301, server: 8300, dns: 8600 };
    this.#options = options;
  }

  /** Of the HTTP API and DNS. */
  get address(): string {
    const { bind, client } = this.#options;
    return (client === '0.0.0.0' ? bind : client) ?? '127.0.0.1';
  }

  get url(): string {
    return `http://${this.address}:${this.ports.http}`;
  }

  /** The name, addresses and ports, as options. */
  get networkFlags(): string[] {
    const { bind, client, ports } = this.#options;
    return [
      ...['--node', this.name, ...(bind ? ['--bind', bind] : []), ...(client ? ['--client', client] : [])],
      ...Object.entries(ports ? this.ports : {}).flatMap(([kind, port]) => [`--${kind}-port`, `${port}`]),
    ];
  }

  /** For `init` and `enroll`. */
  get flags(): string[] {
    return ['--config', `${this.home}/etc`, '--data-dir', `${this.home}/data`, ...this.networkFlags];
  }

  /** Leads a command to this host's agent and tokens. */
  get commandEnv(): Environment {
    // A command finds its tokens only for an address that it knows to be that of the local agent.
    const address = this.#options.client === '0.0.0.0' ? '127.0.0.1' : this.address;
    return { ...this.#homeEnv, ROLLCALL_HTTP_ADDR: `${address}:${this.ports.http}` };
  }

  readonly log = (): string => this.agent?.lines.join('\n') ?? '';

  readonly read = (path: string): string => readFileSync(join(this.home, path), 'utf8').trim();

  /** Writes one file of the configuration. */
  configure(settings: object, file = 'test.json'): void {
    mkdirSync(`${this.home}/etc`, { recursive: true });
    writeFileSync(`${this.home}/etc/${file}`, JSON.stringify(settings));
  }

  /** Runs a command. Returns the exit code and the output, such as `0 Reloaded without changes.` */
  async run(...args: string[]): Promise<string> {
    const lines: string[] = [];
    const command = this.#spawn(args, this.commandEnv, (line) => line !== '' && lines.push(line));
    return `${await command.ended} ${lines.join('\n')}`;
  }

  /** Returns the output of a command, and rejects if it fails. */
  async outputOf(...args: string[]): Promise<string> {
    const result = await this.run(...args);
    if (!result.startsWith('0 ')) throw new Error(`${this.name}: ${args[0]} exits with ${result}`);
    return result.slice(2);
  }

  /** Runs `init` or `enroll` with the `flags` of this host. */
  setUp(...args: string[]): Promise<string> {
    return this.outputOf(...args, ...this.flags);
  }

  /** Starts `rollcall agent` with these options. */
  start(args: readonly string[] = ['--config', `${this.home}/etc`], env: Environment = {}): Program {
    this.#latestStart = [args, env];
    this.agent = this.#spawn(
      ['agent', ...args],
      { ...this.#homeEnv, ...env },
      this.#options.output ?? 'keep',
    );
    return this.agent;
  }

  /** Repeats the latest `start`, after that agent has ended. */
  restart(): Program {
    return this.start(...this.#latestStart);
  }

  /** The header with the operator token, if there is one. */
  get headers(): Record<string, string> {
    const operator = this.#options.operator === 'self' ? this : this.#options.operator;
    return operator ? { 'X-Consul-Token': operator.read('etc/operator.token') } : {};
  }

  /** Rejects unless the status is 2xx. */
  async request(path: string, options: RequestInit = {}): Promise<Response> {
    const defaults = { headers: this.headers, signal: AbortSignal.timeout(30_000) };
    const response = await fetch(this.url + path, { ...defaults, ...options });
    if (!response.ok) throw new Error(`${this.name}${path}: ${response.status} ${await response.text()}`);
    return response;
  }

  /** A `request` with JSON in both directions. With a body, the method is PUT. */
  async api<T>(path: string, body?: object): Promise<T> {
    const response = await this.request(path, body && { method: 'PUT', body: JSON.stringify(body) });
    return JSON.parse((await response.text()) || 'null');
  }

  /** Like `api`, but returns undefined if the request fails. */
  get<T>(path: string): Promise<T | undefined> {
    return this.api<T>(path).catch(() => undefined);
  }

  /** The number of servers that vote, or 0 if the agent does not answer. */
  async voters(): Promise<number> {
    const raft = await this.get<{ Servers: { Voter: boolean }[] }>('/v1/operator/raft/configuration');
    return raft?.Servers.filter(({ Voter }) => Voter).length ?? 0;
  }

  get #homeEnv(): Environment {
    return { HOME: this.home, XDG_CONFIG_HOME: '' };
  }

  #spawn(args: readonly string[], env: Environment, output: Output): Program {
    const { prefix = [], command = [process.execPath, program] } = this.#options;
    const inherited = Object.entries(process.env).filter(([name]) => !foreignVariable.test(name));
    const [file, ...rest] = [...prefix, ...command, ...args];
    return new Program(
      file!,
      rest,
      { ...Object.fromEntries(inherited), ...env, ...this.#options.env },
      output,
    );
  }
}

/** The join token in the output of `join-token create`, or that for this role in the output of `init`. */
export function joinTokenIn(output: string, role = ''): string {
  return new RegExp(`rollcall1-${role}\\S+`).exec(output)![0];
}
