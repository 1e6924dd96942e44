/** `rollcall repair CHECK -- COMMAND`: runs the command whenever the agent says so; see `agent/local/repairs.ts`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Command, InvalidArgumentError, Option } from 'commander';
import type { ApiRepairAnswer } from '../../api/http/consul/agent-checks-schemas.ts';
import { type AgentOptions, apiOf, durationMs, withConnection } from '../common-options.ts';
import { EventProgram } from '../events/exec-hook.ts';
import { HttpError, parseJson, pathSegment } from '../http-api.ts';
import { findProgramError } from '../parent-shell.ts';
import { Exit, exitFailed, type Io, stripControlChars } from '../terminal.ts';

interface Options extends AgentOptions {
  readonly atMost: ReturnType<typeof parseLimit>;
  readonly timeout: number;
}

export function command(io: Io): Command {
  return withConnection(new Command())
    .argument('<check>', 'id of a check of this host, as `rollcall checks --local` shows it')
    .argument('<command...>', 'the program that repairs it, with its arguments')
    .addOption(
      new Option(
        '--at-most <count/time>',
        'pause after this many attempts in this time, and tell the receivers',
      )
        .argParser(parseLimit)
        .default(parseLimit('3/15m'), '3/15m'),
    )
    .addOption(
      new Option('--timeout <time>', 'kill the command after this time')
        .argParser(durationMs)
        .default(120_000, '2m'),
    )
    .addHelpText(
      'after',
      '\nKeeps running, and needs no server. For example:\n  sudo rollcall repair nginx -- systemctl restart nginx',
    )
    .action((check: string, argv: string[], options: Options) => repair(check, argv, options, io));
}

function parseLimit(text: string) {
  const [, count, time] = /^([1-9]\d?|100)\/(.+)$/.exec(text) ?? [];
  if (time === undefined)
    throw new InvalidArgumentError('It must be 1 to 100 attempts and a time, such as 3/15m.');
  return { Attempts: Number(count), WindowMs: durationMs(time) };
}

async function repair(check: string, argv: readonly string[], options: Options, io: Io): Promise<void> {
  // Report a mistake now, and not at the first failure.
  const mistake = findProgramError(argv[0]!);
  if (mistake !== '') throw new Exit(exitFailed, mistake);
  const signal = io.stopSignal();
  const program = new EventProgram(argv, options.timeout);
  const apiUntil = (until: AbortSignal) => apiOf(options, { ...io, signal: until }, 'recovery');
  const usual = apiUntil(signal);
  let said = '';
  const say = async (text: string) => {
    if (text !== said && text !== '') await io.print(`${stripControlChars(`${check}: ${text}`)}\n`);
    said = text;
  };
  await say('watching');
  let Outcome = '';
  let hasAnswered = false;
  // After a signal, the agent still has to learn how a running command has ended.
  while (!signal.aborted || Outcome !== '') {
    const isLast = signal.aborted;
    try {
      const api = isLast ? apiUntil(AbortSignal.timeout(1_000)) : usual;
      const body = JSON.stringify({ ...options.atMost, TimeoutMs: options.timeout, Outcome });
      const text = await api.put(`/v1/agent/check/repair/${pathSegment(check)}`, {}, body, 0);
      const { Run, Detail, ...names } = parseJson<ApiRepairAnswer>(text, api.base);
      [hasAnswered, Outcome] = [true, ''];
      await say(Detail);
      if (!Run) continue;
      const event = { Kind: 'repair.started', Check: check, ...names };
      const result = await program.run(event);
      Outcome = result.kind === 'ok' ? 'succeeded' : result.message.slice(0, 200);
    } catch (error) {
      if (isLast) return;
      if (signal.aborted) continue;
      // A wrong id or token ends the start. Later, the agent may be restarting, or a deployment replaces the check.
      const isRefused = error instanceof HttpError && error.status < 500;
      if (!(error instanceof Exit) || (isRefused && !hasAnswered)) throw error;
      await say(`${error.message}; retrying`);
      await sleep(1_000, undefined, { signal }).catch(() => {});
    }
  }
}
