/** One server of rollcall or Consul with access control, and what its work costs. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { execa } from 'execa';
import { Agent, request } from 'undici';
import { Host, joinTokenIn } from '../../launcher/host.ts';
import { childrenCpuMs, cpuMs, rssMiB } from '../support/figures.ts';
import { temporaryFolder, until } from '../support/program.ts';

export interface Cost {
  /** Of the server, and of the commands that ran. */
  readonly cpuMs: number;
  readonly wallMs: number;
  /** CPU time of the server's main thread without a timer running. NaN for Consul. */
  readonly blockMs: number;
}

const consulToken = '8f0c3c1e-5d0b-4d53-9a55-0d6e2f6f7a01';

/** Is more exact than `cpuMs`, if no thread of the process ends. */
function threadsCpuMs(pid: number): number {
  const read = (thread: string) =>
    Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10);
  return readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + read(thread) / 1e6, 0);
}

export class Server {
  readonly launcher: string;
  readonly isConsul: boolean;
  /** Has the configuration and the data, and is the working directory of commands. */
  readonly home: string;
  readonly port: number;
  readonly #connections = new Agent({ headersTimeout: 0, bodyTimeout: 0 });
  readonly #probe: Agent;
  readonly #host: Host;
  #token = consulToken;

  constructor(launcher: string, isConsul: boolean, home: string, port: number) {
    this.launcher = launcher;
    this.isConsul = isConsul;
    this.home = home;
    this.port = port;
    this.#host = new Host(`server-${port}`, home, {
      command: [launcher],
      env: { BENCH_PROBE: join(home, 'probe') },
      output: 'show',
    });
    this.#probe = new Agent({ connect: { socketPath: join(home, 'probe') } });
  }

  get statusPort(): number {
    return this.port + 4;
  }

  get token(): string {
    return this.#token;
  }

  get residentMiB(): number {
    return rssMiB(this.#host.agent!.pid);
  }

  get #env(): NodeJS.ProcessEnv {
    const { home, port } = this;
    const api = { CONSUL_HTTP_ADDR: `127.0.0.1:${port}`, CONSUL_HTTP_TOKEN: this.#token };
    return { ...process.env, ...api, HOME: home, BENCH_PROBE: join(home, 'probe'), NO_COLOR: '1' };
  }

  /** Writes the configuration of a new cluster, or of a further server of the cluster of `first`. */
  async setUp(first?: Server): Promise<void> {
    const { home, port } = this;
    const [data, config] = [join(home, 'data'), join(home, 'config')];
    const limits = { http_max_conns_per_client: 15_000 };
    const ofConsul = {
      ...{ node_name: 'server', bind_addr: '127.0.0.1', data_dir: data, server: true, bootstrap_expect: 1 },
      ...{ disable_update_check: true, performance: { raft_multiplier: 1 } },
      ports: { http: port, serf_lan: port + 1, server: port + 2, dns: port + 3, serf_wan: -1 },
      acl: { enabled: true, default_policy: 'deny', tokens: { master: consulToken, agent: consulToken } },
    };
    const ofRollcall = { addresses: { status_page: '127.0.0.1' }, ports: { status_page: this.statusPort } };
    mkdirSync(config, { recursive: true });
    const settings = { log_level: 'error', limits, ...(this.isConsul ? ofConsul : ofRollcall) };
    writeFileSync(join(config, 'agent.json'), JSON.stringify(settings));
    const ports = `--http-port ${port} --serf-port ${port + 1} --server-port ${port + 2} --dns-port ${port + 3}`;
    const options = `--config ${config} --data-dir ${data} --node ${first ? `server-${port}` : 'server'} --bind 127.0.0.1 ${ports}`;
    const token = await first?.run(['join-token', 'create', '--role', 'server']);
    const command = token ? ['enroll', joinTokenIn(token)] : ['init'];
    if (!this.isConsul) await this.run([...command, ...options.split(' ')]);
  }

  #launch(): number {
    const config = join(this.home, 'config');
    if (!this.isConsul) this.#token = readFileSync(join(config, 'operator.token'), 'utf8').trim();
    return this.#host.start([this.isConsul ? '-config-dir' : '--config', config]).pid;
  }

  /** Resolves with the cost of the start, until the agent lists this check of its files. */
  async startUntilItHas(check: string): Promise<Cost> {
    const startMs = performance.now();
    const pid = this.#launch();
    const listed = async () => (await this.json('GET', '/v1/agent/checks'))[check];
    await until('the agent has its checks', listed, 300_000);
    const cost = { cpuMs: cpuMs(pid) + childrenCpuMs(pid), wallMs: performance.now() - startMs };
    return { ...cost, blockMs: this.isConsul ? Number.NaN : (await this.#ask('/end')).blockMs };
  }

  /** Resolves with the cost of the start, until the failing checks are listed. */
  async start(): Promise<Cost> {
    const { isConsul } = this;
    const startMs = performance.now();
    const pid = this.#launch();
    const answer = () => this.call('GET', isConsul ? '/v1/health/state/critical' : '/v1/problems');
    await until('the server answers', answer, 300_000);
    const wallMs = performance.now() - startMs;
    if (isConsul) return { cpuMs: cpuMs(pid), wallMs, blockMs: Number.NaN };
    const own = await this.#ask('/end');
    return { ...own, cpuMs: own.cpuMs + childrenCpuMs(pid), wallMs };
  }

  /** A new leader reads the event log, and waits for the first result of each website. */
  async becomeIdle(): Promise<void> {
    const { pid } = this.#host.agent!;
    for (
      let [seconds, beforeMs] = [0, -Infinity];
      seconds < 120 && cpuMs(pid) - beforeMs > 400;
      seconds += 5
    ) {
      beforeMs = cpuMs(pid);
      await pause(5_000);
    }
  }

  /** Adds two voters. */
  async addServers(): Promise<void> {
    for (const number of [1, 2]) {
      const other = new Server(this.launcher, false, temporaryFolder(), this.port + number * 1_000);
      await other.setUp(this);
      await other.start();
    }
    const voters = async () => (await this.json('GET', '/v1/status/peers')).length === 3 || undefined;
    await until('three servers vote', voters, 300_000);
  }

  async term(): Promise<string> {
    return (await this.json('GET', '/v1/agent/self')).Stats.raft.term;
  }

  stop(signal: NodeJS.Signals): Promise<void> {
    return this.#host.agent!.kill(signal);
  }

  /** Sends an object as JSON. Rejects unless the request succeeds. */
  async call(method: string, path: string, body?: unknown, port = this.port): Promise<Buffer> {
    const response = await request(`http://127.0.0.1:${port}${path}`, {
      method,
      dispatcher: this.#connections,
      headers: { 'X-Consul-Token': this.#token },
      body: typeof body === 'string' || body instanceof Buffer ? body : (JSON.stringify(body) ?? null),
    });
    const bytes = Buffer.from(await response.body.arrayBuffer());
    // The status of these routes is that of the checks.
    if (response.statusCode >= 400 && !path.startsWith('/v1/agent/health/'))
      throw new Error(`${method} ${path}: ${response.statusCode} ${bytes.subarray(0, 200)}`);
    return bytes;
  }

  // biome-ignore lint/suspicious/noExplicitAny: the callers read one field of many different responses.
  async json(method: string, path: string, body?: unknown): Promise<any> {
    return JSON.parse(String(await this.call(method, path, body)));
  }

  /** Runs a command of the product. Rejects if it fails, but not if it only reports failing checks. */
  async run(args: readonly string[]): Promise<string> {
    const options = { env: this.#env, cwd: this.home, stdin: 'ignore', timeout: 300_000 } as const;
    const { exitCode, stdout, stderr } = await execa(this.launcher, args, { ...options, reject: false });
    if (exitCode === 0 || (stdout !== '' && stderr === '' && !this.isConsul)) return stdout;
    throw new Error(`${args.join(' ')}: ${(stderr || stdout).slice(0, 200)}`);
  }

  /** With `profile`, the server writes a CPU profile to that file. */
  async measure(work: () => Promise<unknown>, profile = ''): Promise<Cost> {
    const query = `?${new URLSearchParams({ profile })}`;
    const { pid } = this.#host.agent!;
    // A child process of the server reads its configuration.
    const childrenMs = () => childrenCpuMs(process.pid) + childrenCpuMs(pid);
    const [beforeMs, childrenBeforeMs] = [this.isConsul ? threadsCpuMs(pid) : 0, childrenMs()];
    if (!this.isConsul) await this.#ask(`/begin${query}`);
    const startMs = performance.now();
    const failure = await work().then(
      () => null,
      (error: unknown) => error,
    );
    const wallMs = performance.now() - startMs;
    const commandsMs = childrenMs() - childrenBeforeMs;
    const own = this.isConsul
      ? await pause(25).then(() => ({ cpuMs: threadsCpuMs(pid) - beforeMs, blockMs: Number.NaN }))
      : await this.#ask(`/end${query}`);
    if (failure !== null) throw failure;
    return { cpuMs: own.cpuMs + commandsMs, wallMs, blockMs: own.blockMs };
  }

  async #ask(path: string): Promise<Omit<Cost, 'wallMs'>> {
    const { body } = await request(`http://probe${path}`, { dispatcher: this.#probe });
    return (await body.json()) as Cost;
  }
}
