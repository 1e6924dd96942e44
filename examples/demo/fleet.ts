/**
 * The processes of the demo: three servers, two client agents and the HTTP service that one of them checks.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { request } from 'undici';
import { ManagedProcess } from './process.ts';

// This file runs from dist/examples/demo; the YAML files are in examples/demo.
const root = fileURLToPath(new URL('../../../', import.meta.url));
const program = fileURLToPath(new URL('./agent.js', import.meta.url));
const serviceProgram = fileURLToPath(new URL('./service.js', import.meta.url));

export const httpPorts: Readonly<Record<string, number>> = {
  'server-1': 18501,
  'server-2': 18502,
  'server-3': 18503,
  'web-1': 18504,
  'web-2': 18505,
};
export const agentNames = Object.keys(httpPorts);
export const serverNames = agentNames.filter((name) => name.startsWith('server-'));
export const serviceUrl = 'http://127.0.0.1:18580';

export function httpAddress(agent: string): string {
  return `http://127.0.0.1:${httpPorts[agent]}`;
}

export class Fleet {
  readonly folder: string;
  readonly #processes = new Map<string, ManagedProcess>();
  #stopping = false;
  /** Called when a process exits that was not killed by the demo. */
  onUnexpectedEnd: (process: ManagedProcess, exitCode: number | null) => void = () => {};

  private constructor(folder: string) {
    this.folder = folder;
  }

  static async create(): Promise<Fleet> {
    return new Fleet(await mkdtemp(join(tmpdir(), 'rollcall-demo-')));
  }

  startAgent(name: string): ManagedProcess {
    const config = join(root, 'examples/demo', `${name}.yaml`);
    return this.#start(name, [program, 'agent', '--config', config, '--data-dir', join(this.folder, name)]);
  }

  async startService(): Promise<void> {
    const service = this.#start('service', [serviceProgram, '18580']);
    await until('the service listens', 60_000, async () => service.lines.includes('ready'));
  }

  /** Restarts an ended process with the same arguments. Returns undefined if the demo is stopping. */
  restart({ name, args }: ManagedProcess): ManagedProcess | undefined {
    return this.#stopping ? undefined : this.#start(name, args);
  }

  process(name: string): ManagedProcess {
    const found = this.#processes.get(name);
    if (found === undefined) throw new Error(`unknown process ${name}`);
    return found;
  }

  async kill(name: string): Promise<void> {
    const process = this.process(name);
    this.#processes.delete(name);
    await process.kill();
  }

  /** Stops all processes, newest first, and removes their data directories. */
  async stop(): Promise<void> {
    this.#stopping = true;
    await Promise.all([...this.#processes.values()].reverse().map((process) => process.stop()));
    await rm(this.folder, { recursive: true, force: true });
  }

  #start(name: string, args: readonly string[]): ManagedProcess {
    const process = new ManagedProcess(name, args);
    this.#processes.set(name, process);
    void process.ended.then((exitCode) => {
      if (!this.#stopping && this.#processes.get(name) === process) this.onUnexpectedEnd(process, exitCode);
    });
    return process;
  }
}

/**
 * Runs `rollcall apply` with `fleet.yaml`, which defines a target: a URL without an agent that three agents
 * check. Resolves with the names of those agents when all of them see the target passing.
 */
export async function applyFleetFile(): Promise<string[]> {
  const file = join(root, 'examples/demo/fleet.yaml');
  const apply = new ManagedProcess('apply', [program, 'apply', file, '--http-addr', httpAddress('web-1')]);
  if ((await apply.ended) !== 0) throw new Error(`rollcall apply failed: ${apply.lines.join('\n')}`);
  return until('the target is checked', 30_000, targetAgents);
}

export const targetName = 'shop-url';

/**
 * Returns the names of the three agents that check the shop's URL (the target), or undefined unless all three
 * see it passing.
 */
export async function targetAgents(): Promise<string[] | undefined> {
  type Target = { Checks: Array<{ Agents: Array<{ Node: string; Status: string }> }> };
  const target = await ask<Target>('web-1', `/v1/targets/${targetName}`);
  const passing = target?.Checks[0]?.Agents.filter(({ Status }) => Status === 'passing') ?? [];
  return passing.length === 3 ? passing.map(({ Node }) => Node).sort() : undefined;
}

/** GET request to an agent. Returns undefined unless the status is 200. */
export async function ask<T>(agent: string, path: string): Promise<T | undefined> {
  try {
    const answer = await request(`${httpAddress(agent)}${path}`, {
      headersTimeout: 3_000,
      bodyTimeout: 3_000,
    });
    if (answer.statusCode !== 200) {
      await answer.body.dump();
      return undefined;
    }
    return (await answer.body.json()) as T;
  } catch {
    return undefined;
  }
}

export async function setServiceMode(mode: 'ok' | 'broken'): Promise<void> {
  const answer = await request(`${serviceUrl}/mode/${mode}`, { method: 'PUT' });
  await answer.body.dump();
}

/**
 * Polls `question` until it returns something other than undefined or false, and returns that. Throws after
 * `timeoutMs`.
 */
export async function until<T>(
  what: string,
  timeoutMs: number,
  question: () => Promise<T | undefined | false>,
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const answer = await question();
    if (answer !== undefined && answer !== false) return answer;
    if (performance.now() > deadline) {
      throw new Error(`${what}: timed out after ${(timeoutMs / 1000).toFixed(0)} s`);
    }
    await pause(50);
  }
}

interface MemberAnswer {
  readonly Name: string;
  readonly Addr: string;
  readonly Port: number;
  readonly Status: number;
  readonly Tags: Readonly<Record<string, string>>;
}

export async function members(agent: string): Promise<readonly MemberAnswer[]> {
  return (await ask<MemberAnswer[]>(agent, '/v1/agent/members')) ?? [];
}

/** Name of the leader that this agent knows. */
export async function leaderName(agent: string): Promise<string | undefined> {
  const address = await ask<string>(agent, '/v1/status/leader');
  // The demo's RPC ports are 18301 to 18303.
  const number = address?.match(/:1830(\d)$/)?.[1];
  return number === undefined ? undefined : `server-${number}`;
}

/** Returns the leader when all agents see each other and the catalog has all nodes and both checks. */
export async function formed(): Promise<string | undefined> {
  const views = await Promise.all(agentNames.map((name) => members(name)));
  if (!views.every((view) => view.filter((member) => member.Status === 1).length === agentNames.length)) {
    return undefined;
  }
  // Wait until each node has tagged addresses in the catalog. That shows that its agent has synced with the
  // catalog, and only such agents are chosen to check the shop's URL.
  const nodes = (
    await ask<Array<{ TaggedAddresses: { lan?: string } | null }>>('web-1', '/v1/catalog/nodes')
  )?.filter(({ TaggedAddresses }) => TaggedAddresses?.lan);
  const checks = await ask<Array<{ CheckID: string; RollcallStatus: string }>>(
    'web-1',
    '/v1/health/node/web-1',
  );
  // Accept any result, not only passing, because the disk of this machine may be full.
  const known =
    checks?.filter((check) => check.RollcallStatus !== 'pending').map((check) => check.CheckID) ?? [];
  if (
    nodes?.length !== agentNames.length ||
    !known.includes('service:shop') ||
    !known.includes('disk-root')
  ) {
    return undefined;
  }
  return leaderName('web-1');
}
