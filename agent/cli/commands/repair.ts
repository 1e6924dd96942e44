/**
 * `rollcall repair CHECK -- COMMAND`: starts an attempt whenever the agent says so. See `agent/local/repair/` for
 * the rules, and `agent/cli/repair/` for the attempt.
 */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Command, InvalidArgumentError, Option } from 'commander';
import { messageOf } from '../../../proto/errors.ts';
import { durationMs, withConnection } from '../common-options.ts';
import { HttpError } from '../http-api.ts';
import { findProgramError } from '../parent-shell.ts';
import { agentOf, printerOf, type RepairOptions } from '../repair/agent-requests.ts';
import { type AttemptProcess, startAttempt } from '../repair/attempt-process.ts';
import { orphanKiller } from '../repair/orphaned-command.ts';
import { readState, serviceOf } from '../repair/service.ts';
import { Exit, exitFailed, type Io } from '../terminal.ts';

export function command(io: Io): Command {
  return withConnection(new Command())
    .argument('<check>', 'id of a check of this host, as `rollcall checks --local` shows it')
    .argument('<command...>', 'the program that repairs it, with its arguments')
    .addOption(
      new Option(
        '--at-most <count/time>',
        'pause after this many attempts in this time, and notify the receivers',
      )
        .argParser(parseLimit)
        .default(parseLimit('3/15m'), '3/15m'),
    )
    .addOption(
      new Option(
        '--timeout <time>',
        'end an attempt after this time, and kill the command unless the check passes',
      )
        .argParser(durationMs)
        .default(120_000, '2m'),
    )
    .addHelpText(
      'after',
      '\n`rollcall repair` keeps running and watches the check. It works without a server. For example:\n  sudo rollcall repair nginx -- systemctl restart nginx',
    )
    .action((check: string, argv: string[], options: RepairOptions) => repair(check, argv, options, io));
}

function parseLimit(text: string) {
  const [, count, time] = /^([1-9]\d?|100)\/(.+)$/.exec(text) ?? [];
  if (time === undefined)
    throw new InvalidArgumentError('It must be 1 to 100 attempts and a time, such as 3/15m.');
  return { Attempts: Number(count), WindowMs: durationMs(time) };
}

async function repair(check: string, argv: readonly string[], options: RepairOptions, io: Io): Promise<void> {
  // Report a mistake now, and not at the first failure.
  const mistake = findProgramError(argv[0]!);
  if (mistake !== '') throw new Exit(exitFailed, mistake);
  const signal = io.stopSignal();
  const ask = agentOf(check, options, io, signal);
  const say = printerOf(check, io);
  const service = serviceOf(argv);
  const killOrphan = orphanKiller(check, ask);
  let hasAnswered = false;
  while (!signal.aborted) {
    try {
      if (!hasAnswered) {
        await ask({ IsTrial: true });
        hasAnswered = true;
        await say('watching');
      }
      const answer = await ask({
        ServiceNames: service?.names,
        ServiceState: service && (await readState(service)),
      });
      const { Run, Detail, Attempt: id, Node, Service, Output } = answer;
      void say(await killOrphan(answer)).catch(() => {});
      if (!Run) {
        await say(Detail);
        continue;
      }
      // The agent has counted the attempt, so it must begin even if nobody reads the output any more.
      void say(Detail).catch(() => {});
      const input = { Kind: 'repair.started', Check: check, Node, Service, Output };
      const attempt = { check, argv, options, ownAddress: io.ownAddress, id, input };
      const started = await startAttempt(attempt, io).catch(messageOf);
      if (typeof started !== 'string') await follow(started, signal, say);
      else await say((await ask({ Attempt: id, Outcome: 'could not be started', Output: started })).Detail);
    } catch (error) {
      if (signal.aborted) return;
      // A wrong id or token ends the start. Later, the agent may be restarting, or a deployment replaces the check.
      const isRefused = error instanceof HttpError && error.status < 500;
      if (!(error instanceof Exit) || (isRefused && !hasAnswered)) throw error;
      await say(`${error.message}; retrying`);
      await sleep(1_000, undefined, { signal }).catch(() => {});
    }
  }
}

/** Waits for the end of the attempt, or for a signal if the attempt can do without this process. */
async function follow(
  { child, isInOwnUnit }: AttemptProcess,
  signal: AbortSignal,
  say: (text: string) => Promise<void>,
): Promise<void> {
  const isOver = () => child.exitCode !== null || child.signalCode !== null;
  if (isInOwnUnit)
    await say(
      'systemd-run cannot create a scope here, so stopping this unit kills what the command starts, unless the unit has KillMode=process',
    );
  if (!isOver()) await once(child, 'exit', { signal }).catch(() => {});
  if (isOver()) return;
  if (isInOwnUnit) {
    await say('waiting for the end of the attempt; a second signal stops at once');
    if (!isOver()) await once(child, 'exit');
  } else {
    child.unref();
    child.stdout!.destroy();
    await say('stopped watching; the attempt goes on in the background until the command ends or times out');
  }
}
