/** `rollcall lock KEY -- COMMAND`: runs a command while it holds a lock. */
import { basename } from 'node:path';
import { Command, Option } from 'commander';
import { allowOption, tokenOptionsFor } from '../../../proto/acl/refusal-advice.ts';
import { messageOf } from '../../../proto/errors.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { fitsUrl, urlRule } from '../../../proto/schema/kv.ts';
import { durationText, formatDuration } from '../../../proto/time/duration.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import { type AgentOptions, apiOf, durationMs, withConnection } from '../common-options.ts';
import type { Api } from '../http-api.ts';
import { CommandProcesses } from '../lock/command-processes.ts';
import { Lock } from '../lock/lock.ts';
import { terminalState } from '../lock/process-table.ts';
import { lockDelayExtraMsMin, supervise } from '../lock/supervise.ts';
import { adviceFor } from '../output/advice.ts';
import { statusOfSignal } from '../parent-shell.ts';
import { Exit, exitFailed, exitUsage, type Io, stripControlChars } from '../terminal.ts';

/** Options of `rollcall lock`. Durations are in milliseconds. */
interface LockOptions extends AgentOptions {
  readonly timeout?: number;
  readonly name?: string;
  readonly ttl: number;
  readonly lockDelay: number;
  readonly stopTimeout: number;
}

const exitTimeout = 124;
const exitLost = 125;
/**
 * Unix signals that abort the wait for the lock. Once the user's command runs, they are forwarded to that
 * command.
 */
const endingSignals: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'];
const passedSignals: readonly NodeJS.Signals[] = [...endingSignals, 'SIGUSR1', 'SIGUSR2', 'SIGWINCH'];

const help = `
Your command gets ROLLCALL_LOCK_TOKEN, a number that is higher for each new holder of the lock.
rollcall holds the lock until your command and all its processes have ended.

The leader confirms the lock every second. rollcall stops your command if the lock is lost, or if no confirmation arrives in time.
That time is --lock-delay minus --stop-timeout minus 1s, which is 14s with the defaults.

The exit code is that of your command, ${exitTimeout} after --timeout, or ${exitLost} if the lock was lost or not confirmed.`;

export function command(io: Io): Command {
  const duration = (flags: string, description: string, ms: number) =>
    new Option(flags, description).argParser(durationMs).default(ms, formatDuration(ms));
  const lock = new Command()
    .usage('[options] <key> -- <command...>')
    .argument('<key>', 'name of the lock; its key is KEY/.lock, as with `consul lock`')
    .argument('<command...>', 'program and arguments; no shell is used')
    .option('--timeout <time>', 'longest wait for the lock; 0 tries once (default: no limit)', (text) =>
      /^0(ms|s)?$/.test(text) ? 0 : durationMs(text),
    )
    .option('--name <name>', 'name of the session (default: "rollcall lock" and the program)')
    .addOption(
      duration(
        '--ttl <time>',
        'TTL of the session, which ends if it is not renewed for twice this time',
        10_000,
      ),
    )
    .addOption(
      duration('--lock-delay <time>', 'if this holder fails, nobody gets the lock for this time', 20_000),
    )
    .addOption(duration('--stop-timeout <time>', 'time from SIGTERM to SIGKILL', 5_000))
    .addHelpText('after', help);
  return withConnection(lock).action(async (name: string, argv: string[], options: LockOptions) => {
    const prefix = name.replace(/^\/+|\/+$/g, '');
    const problem = problemOf(prefix, argv, options);
    if (problem !== null) throw new Exit(exitUsage, problem);
    const status = await runWithLock(`${prefix}/.lock`, argv, options, io);
    if (status !== 0) throw new Exit(status);
  });
}

function problemOf(
  prefix: string,
  argv: string[],
  { ttl, lockDelay, stopTimeout }: LockOptions,
): string | null {
  if (prefix === '' || argv[0] === '') return 'the key and the command must not be empty';
  if (!fitsUrl(prefix)) return urlRule;
  if (ttl < 10_000 || ttl > 86_400_000) return '--ttl must be between 10s and 24h';
  if (lockDelay > 60_000) return '--lock-delay must be at most 60s: the servers do not wait longer';
  if (lockDelay >= stopTimeout + lockDelayExtraMsMin) return null;
  return `--lock-delay must be at least ${formatDuration(lockDelayExtraMsMin)} longer than --stop-timeout (${formatDuration(stopTimeout)}), so that the command has ended before another holder starts`;
}

/**
 * Rethrows an error. If it is a refusal for lack of rights, it is printed here with advice for both rights
 * that a lock needs, because the refusal names only the first one that is missing.
 */
async function explainRefusal(error: unknown, key: string, api: Api, io: Io): Promise<never> {
  const message = messageOf(error);
  if (tokenOptionsFor(message) === '') throw error;
  const { Agent } = await api.json('/v1/status/cluster').catch(() => ({ Agent: 'NODE' }));
  const tokenOptions = `${allowOption('key:write', key)} ${allowOption('session:write', Agent)}`;
  await io.printError(`rollcall: ${message}\n${adviceFor(message, tokenOptions)}\n`);
  throw new Exit(exitFailed);
}

async function runWithLock(key: string, argv: string[], options: LockOptions, io: Io): Promise<number> {
  const { timeout = Infinity, ttl: ttlMs, lockDelay: lockDelayMs, stopTimeout: stopTimeoutMs } = options;
  const clock = hostClock({ keepAlive: true });
  const api = apiOf(options, io);
  let lastMessage = '';
  const tell = (message: string) => {
    if (message !== lastMessage) void io.printError(`rollcall: ${message}\n`);
    lastMessage = message;
  };
  // The session name has only the program, because its arguments may contain secrets and other clients can
  // read the name.
  const name = options.name ?? `rollcall lock ${basename(argv[0]!)}`;
  const lock = new Lock(
    { key, name, ttlMs, lockDelayMs },
    {
      clock,
      api: (signal) => api.inBackground(signal),
      onWaiting: (reason) => tell(`${key} is not available: ${reason}`),
    },
  );
  let running: CommandProcesses | undefined;
  const interrupted = new AbortController();
  const onSignal = (signal: NodeJS.Signals) => {
    if (signal === 'SIGTSTP') return tell('cannot be suspended');
    running?.forward(signal);
    // While the command runs, only SIGINT and SIGTERM mean that the user wants to stop. The command may use
    // SIGHUP and SIGQUIT as requests to reload or to print its state.
    const isEnding = running ? signal === 'SIGINT' || signal === 'SIGTERM' : endingSignals.includes(signal);
    if (isEnding) interrupted.abort(new Exit(statusOfSignal(signal)));
  };
  // Ignore SIGTSTP (Ctrl-Z) if there is no terminal. The command then has its own process group, so it would
  // keep running while this process is suspended and cannot confirm the lock. In a terminal, Ctrl-Z safely
  // suspends both.
  const refused = terminalState() === 'none' ? (['SIGTSTP'] as const) : [];
  const handled = [...passedSignals, ...refused];
  for (const signal of handled) process.on(signal, onSignal);
  try {
    const token = await lock
      .acquire(timeout, interrupted.signal)
      .catch((error) => explainRefusal(error, key, api, io));
    interrupted.signal.throwIfAborted();
    if (token === null)
      throw new Exit(exitTimeout, `${key} was not acquired within ${durationText(timeout, 'exact')}`);
    const env = { ...io.env, ROLLCALL_LOCK_TOKEN: `${token}`, CONSUL_LOCK_HELD: 'true' };
    const start = () => {
      interrupted.signal.throwIfAborted();
      running = new CommandProcesses(argv, env, stopTimeoutMs);
      return running;
    };
    const onLost = (reason: string) =>
      tell(`${key}: ${running ? 'stopping' : 'not starting'} the command: ${reason}`);
    const status = await supervise({
      clock,
      lock,
      lockDelayMs,
      stopTimeoutMs,
      start,
      onLost,
      interrupted: interrupted.signal,
      onRemaining: (action, processes) =>
        tell(`${key}: ${action} what the command left running: ${stripControlChars(joinNames(processes))}`),
    });
    return status ?? exitLost;
  } finally {
    running?.close();
    // Remove the signal handlers, so that a Unix signal ends this process at once while it releases the lock.
    for (const signal of handled) process.off(signal, onSignal);
    await lock.release().catch((error) => tell(`the session is left to expire: ${messageOf(error)}`));
  }
}
