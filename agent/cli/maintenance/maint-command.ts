/** `rollcall maint -- COMMAND`: runs the command, and reports to the agent, which decides (`agent/local/maint-commands.ts`). */
import { randomInt } from 'node:crypto';
import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { messageOf } from '../../../proto/errors.ts';
import { durationText, formatDuration } from '../../../proto/time/duration.ts';
import type { WorkStatus } from '../../api/http/ui/node-actions-schemas.ts';
import { type Api, HttpError, type Query } from '../http-api.ts';
import { statusOfSignal } from '../parent-shell.ts';
import { Exit, exitFailed, type Io, stripControlChars } from '../terminal.ts';
import { notStartedText } from '../usage/argument-rules.ts';
import { runCommand } from './run-command.ts';

export interface MaintCommandOptions {
  /** Durations are in milliseconds. */
  readonly for: number;
  readonly wait?: number;
  readonly onePer?: string;
  readonly reboot?: boolean;
  readonly rebootIf?: string;
  readonly reason?: string;
}

/** As in `timeout`. */
const exitWaitOver = 124;
const pollMs = 500;
/** The time that clients get to leave the host. */
const moveMs = 5_000;
/** How long to wait for the servers to store a change, unless the host has a turn. */
const storeMs = 15_000;
/** How long to wait for an agent that restarts. */
const restartMs = 60_000;

/** Throws `Exit` unless the command has succeeded and the host is healthy. `services` are ids; [] is the host. */
export async function runMaintCommand(
  api: Api,
  io: Io,
  argv: readonly string[],
  options: MaintCommandOptions,
  services: string[],
) {
  const reports = new Reports(api, io, {
    for: formatDuration(options.for),
    // Other people read the reason, on the web page and in notifications, and arguments may be passwords.
    reason: options.reason ?? basename(argv[0]!),
    service: services,
    turn: String(options.wait !== undefined),
    'one-per': options.onePer,
  });
  await begin(reports, options).catch(async (error: Error) => {
    if (reports.hasAnswer) await reports.send('cancelled').catch(() => {});
    throw error instanceof Exit ? new Exit(error.code, `${error.message}\n${notStartedText}`) : error;
  });
  const status = await runCommand(argv, io.env);
  if (status === 0 && (options.reboot || existsSync(options.rebootIf ?? '')))
    return reports.say('maintenance mode ends by itself when the host has rebooted and is healthy');
  if (status !== 0) await reports.say(`the command has failed with exit code ${status}`);
  // Ctrl-C was meant for the command, and a script may go on without its terminal.
  if (reports.signal !== 'SIGTERM') reports.signal = null;
  const failure = await awaitHealth(reports, options).catch(
    (error) => `${messageOf(error)}. Maintenance mode ends by itself, at the latest after --for.`,
  );
  if (status !== 0 || failure !== '') throw new Exit(status || exitFailed, failure);
  await reports.say('done: no check has a new failure');
}

/** Waits for the turn, for the start of the maintenance, and for the clients to move. */
async function begin(reports: Reports, { wait, for: limitMs }: MaintCommandOptions): Promise<void> {
  const { Phase, Detail, Remarks } = await reports.repeat(
    'waiting',
    (status, ms) => status.Phase !== 'waiting' || (ms >= (wait ?? restartMs) && status.Detail !== ''),
  );
  if (Phase === 'waiting')
    throw new Exit(exitWaitOver, `no turn within ${durationText(wait ?? restartMs, 'exact')}: ${Detail}`);
  await reports.sayRemarks(Remarks);
  // Without `--wait`, the command also runs while the servers are down, because it may be their repair.
  const storeMsMax = wait === undefined ? storeMs : limitMs;
  const { Stored } = await reports.repeat('waiting', (status, ms) => status.Stored || ms > storeMsMax);
  const unstored = Stored ? '' : ', but no server has stored that';
  await reports.say(
    `in maintenance for at most ${durationText(limitMs, 'exact')}${unstored}; the command starts in 5 s`,
  );
  await reports.repeat('waiting', (_, ms) => ms >= moveMs);
  const last = await reports.repeat('running', (status, ms) => status.Phase === 'running' || ms > restartMs);
  if (last.Phase !== 'running') throw new Exit(exitFailed, last.Detail);
}

/** Returns why the host is not healthy, or ''. */
async function awaitHealth(reports: Reports, { for: limitMs }: MaintCommandOptions): Promise<string> {
  const { Phase, Detail, Remarks } = await reports.repeat(
    'finished',
    (status, ms) => status.Phase === 'ended' || ms > limitMs + restartMs,
  );
  if (Phase !== 'ended') throw new Exit(exitFailed, Detail);
  await reports.sayRemarks(Remarks);
  // The next host of a playbook may leave DNS as soon as this command has returned.
  await reports.repeat('finished', ({ Stored }, ms) => Stored || ms > storeMs);
  return Detail && `the maintenance has ended, and the host has not become healthy: ${Detail}`;
}

/** Tells the agent the state of the command, and tells the user what the agent waits for. */
class Reports {
  /** The command gets the signals of the terminal itself, and the agent must still learn of its end. */
  signal: NodeJS.Signals | null = null;
  hasAnswer = false;
  readonly #api: Api;
  readonly #io: Io;
  readonly #query: Query;
  readonly #path = `/v1/agent/work/${randomInt(2 ** 47)}`;
  #lastLine = '';
  #saidRemarks = 0;

  constructor(api: Api, io: Io, query: Query) {
    this.#api = api.inBackground();
    this.#io = io;
    this.#query = query;
    for (const name of ['SIGHUP', 'SIGINT', 'SIGTERM'] as const) process.on(name, () => (this.signal = name));
  }

  /** Throws `Exit` after a signal, and if the work has ended before its command. `ms` is the time waited. */
  async repeat(command: string, isDone: (status: WorkStatus, ms: number) => boolean): Promise<WorkStatus> {
    const waiting = command === 'waiting' ? 'waiting to start' : 'waiting for the host to be healthy';
    for (const startMs = performance.now(); ; await pause(pollMs)) {
      const status = await this.send(command).catch((error) => this.#unanswered(error));
      const { Phase, Detail, Stored } = status;
      const ms = performance.now() - startMs;
      if (this.signal !== null) throw new Exit(statusOfSignal(this.signal), `stopped by ${this.signal}`);
      if (Phase === 'ended' && command !== 'finished') throw new Exit(exitFailed, Detail);
      if (isDone(status, ms)) return status;
      if (Detail !== '' && Phase !== 'ended') await this.say(`${waiting}: ${Detail}`);
      else if (!Stored && ms > moveMs) await this.say('waiting: no server has stored the change yet');
    }
  }

  async send(command: string): Promise<WorkStatus> {
    const answer = await this.#api.put(this.#path, { ...this.#query, command });
    this.hasAnswer = true;
    return JSON.parse(answer);
  }

  /** An agent that does not answer counts as one that waits, because the command may have restarted it. */
  #unanswered(error: unknown): WorkStatus {
    const status = error instanceof HttpError ? error.status : 500;
    const mayPass = this.hasAnswer
      ? status !== 400 && status !== 404
      : status >= 500 && this.#query.turn === 'true';
    if (!(error instanceof Exit) || !mayPass) throw error;
    return { Phase: 'waiting', Detail: error.message, Remarks: [], Stored: false };
  }

  /** Prints those of the agent's remarks that are new. */
  async sayRemarks(remarks: readonly string[]): Promise<void> {
    while (this.#saidRemarks < remarks.length) await this.say(remarks[this.#saidRemarks++]!);
  }

  /** Writes to standard error, so that the output is only the command's. A line is not repeated. */
  async say(line: string): Promise<void> {
    if (line !== this.#lastLine) await this.#io.printError(`rollcall: ${stripControlChars(line)}\n`);
    this.#lastLine = line;
  }
}
