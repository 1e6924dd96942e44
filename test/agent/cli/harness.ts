/** Runs command lines against a fake agent and records their output. */

import { answerChallenge } from '../../../agent/api/http/access/agent-proof.ts';
import { withoutProgress } from '../../../agent/cli/output/progress.ts';
import { run } from '../../../agent/cli/program.ts';
import { type Display, type Io, OutputClosedError, plainDisplay } from '../../../agent/cli/terminal.ts';
import type { AgentConfig } from '../../../agent/config/agent-config.ts';
import { serve } from '../../http/serve.ts';
import type { Reply, Request } from '../../http/server.ts';

/**
 * Starts an HTTP server. Requests without a reply get status 404. With `recoveryToken` it proves to be the
 * agent of an enrolled host.
 */
export async function fakeAgent(
  answer: (request: Request) => Reply | undefined,
  recoveryToken?: () => string,
) {
  const requests: Request[] = [];
  const { address } = await serve((request, response) => {
    if (recoveryToken !== undefined && request.method === 'OPTIONS') {
      const config = { enrollment: {}, aclTokens: { agentRecovery: recoveryToken() } } as AgentConfig;
      return void answerChallenge(response.req, response, () => config);
    }
    requests.push(request);
    const reply = answer(request) ?? { status: 404 };
    // Commands expect JSON in every response.
    return { ...reply, body: reply.body ?? '""' };
  });
  return { address, requests };
}

/**
 * Records the output of a command. `linesMax` closes the output after this number of lines, as `head` does.
 */
export class Terminal implements Io {
  readonly env: Record<string, string | undefined> = { XDG_STATE_HOME: process.env.XDG_STATE_HOME };
  display: Display = plainDisplay;
  readonly progress = withoutProgress;
  out = '';
  error = '';
  linesMax = Number.POSITIVE_INFINITY;

  async print(text: string): Promise<void> {
    if (this.out.split('\n').length > this.linesMax) throw new OutputClosedError();
    this.out += text;
  }

  async printError(text: string): Promise<void> {
    this.error += text;
  }

  /** Aborting it has the effect of SIGTERM. */
  readonly stop = new AbortController();

  stopSignal(): AbortSignal {
    return this.stop.signal;
  }
}

/** Runs one command line. */
export async function rollcall(
  argv: readonly string[],
  env: Record<string, string> = {},
  linesMax?: number,
  display: Display = plainDisplay,
) {
  const terminal = new Terminal();
  terminal.display = display;
  Object.assign(terminal.env, env);
  if (linesMax !== undefined) terminal.linesMax = linesMax;
  const code = await run(argv, terminal);
  return { code, out: terminal.out, error: terminal.error };
}

/** Runs a command with an agent that sends these replies, by `METHOD path`. */
export async function ask(answers: Record<string, Reply>, argv: readonly string[]) {
  const agent = await fakeAgent((request) => answers[`${request.method} ${request.path}`]);
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length;
  const result = await rollcall(argv.toSpliced(end, 0, '--http-addr', agent.address));
  return { ...result, requests: agent.requests };
}

/** The reply of the servers with the most similar name. */
export function similar(name: string): Record<string, Reply> {
  return { 'GET /v1/lists/names': { body: { Names: [name], Matching: 1, Total: 10 } } };
}
