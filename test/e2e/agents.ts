/** Agents as real processes for the end-to-end tests, each with its own data directory and ports. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { request } from 'undici';
import { ManagedProcess } from '../../examples/demo/process.ts';
import { replaceFlags } from '../agent/cli/replace-flags.ts';
import { program } from '../launcher/command.ts';
import { type Environment, Host, type Ports } from '../launcher/host.ts';
import type { Program } from '../launcher/program.ts';
import { freePort } from '../ports.ts';

/** An agent on the loopback interface that is configured by its options, without `init` or `enroll`. */
export class TestAgent extends Host {
  /** Its data directory. */
  get folder(): string {
    return join(this.home, this.name);
  }

  get process(): Program {
    return this.agent!;
  }

  get gossip(): string {
    return `127.0.0.1:${this.ports.serf}`;
  }

  async fetch(
    method: 'GET' | 'PUT',
    path: string,
    body?: unknown,
  ): Promise<{ status: number; body: string }> {
    const answer = await request(`${this.url}${path}`, {
      method,
      headersTimeout: 15_000,
      bodyTimeout: 15_000,
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    return { status: answer.statusCode, body: await answer.body.text() };
  }
}

/** All agents of one test. */
export class TestFleet {
  readonly folder: string;
  readonly agents: TestAgent[] = [];

  private constructor(folder: string) {
    this.folder = folder;
  }

  static async create(): Promise<TestFleet> {
    return new TestFleet(await mkdtemp(join(tmpdir(), 'rollcall-e2e-')));
  }

  /** Starts an agent on the loopback interface. */
  async start(
    name: string,
    flags: readonly string[] = [],
    ports?: Partial<Ports>,
    env?: Environment,
  ): Promise<TestAgent> {
    const own = { ...(await freePorts()), ...ports };
    const agent = new TestAgent(name, this.folder, { bind: '127.0.0.1', client: '127.0.0.1', ports: own });
    agent.start(replaceFlags([...agent.networkFlags, '--data-dir', agent.folder], flags), env);
    this.agents.push(agent);
    return agent;
  }

  /** Starts servers that bootstrap together. Resolves when all of them know the leader. */
  async startServers(count: number, flags: readonly string[] = []): Promise<TestAgent[]> {
    const first = await this.start('server-1', ['--server', '--bootstrap-expect', `${count}`, ...flags]);
    const servers = [first];
    for (let number = 2; number <= count; number++) {
      const join = ['--join', first.gossip];
      servers.push(
        await this.start(`server-${number}`, [
          '--server',
          '--bootstrap-expect',
          `${count}`,
          ...join,
          ...flags,
        ]),
      );
    }
    await this.until('all servers know the leader', async () => {
      const leaders = await Promise.all(servers.map((server) => server.get<string>('/v1/status/leader')));
      return leaders.every((leader) => leader !== undefined && leader !== '' && leader === leaders[0]);
    });
    return servers;
  }

  /** Like `until`, but its error has the last log lines of each agent. */
  async until<T>(
    what: string,
    question: () => Promise<T | undefined | false>,
    timeoutMs?: number,
  ): Promise<T> {
    try {
      return await until(what, question, timeoutMs);
    } catch (error) {
      const states = this.agents.map(({ name, process: { running, lines } }) =>
        [`${name} ${running ? 'is running' : 'has exited'}`, ...lines.slice(-6)].join('\n  '),
      );
      throw new Error([what, ...states].join('\n'), { cause: error });
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.agents.map((agent) => agent.process.kill()));
    await rm(this.folder, { recursive: true, force: true });
  }
}

/** Unused ports. */
export async function freePorts(): Promise<Ports> {
  return { http: await freePort(), serf: await freePort(), server: await freePort(), dns: await freePort() };
}

/**
 * Repeats the question until its result is neither `undefined` nor `false`, and returns that. `''` and `null`
 * end the wait too.
 */
export async function until<T>(
  what: string,
  question: () => Promise<T | undefined | false> | T | undefined | false,
  timeoutMs = 120_000,
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const answer = await question();
    if (answer !== undefined && answer !== false) return answer;
    if (performance.now() > deadline) throw new Error(`${what}: timed out after ${timeoutMs} ms`);
    await pause(50);
  }
}

export interface CommandResult {
  readonly exitCode: number | null;
  readonly lines: readonly string[];
}

/** Runs a command until it exits. */
export async function run(...args: string[]): Promise<CommandResult> {
  const process = new ManagedProcess(args[0] ?? 'rollcall', [program, ...args]);
  const exitCode = await process.ended;
  return { exitCode, lines: process.lines };
}
