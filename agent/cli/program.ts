/** Parses `rollcall COMMAND …` and loads only the file of that command, so that short commands start fast. */

import { Command, CommanderError } from 'commander';
import { fullDiskText, isExpected } from '../../proto/errors.ts';
import { programVersion } from '../../proto/version.ts';
import { plainMessage } from '../../proto/wording/plain-words.ts';
import type { CommandModule } from './common-options.ts';
import { refuseDashAsPath } from './file-arguments.ts';
import { adviceFor } from './output/advice.ts';
import { Exit, exitFailed, exitUsage, type Io, OutputClosedError, withPrintableOutput } from './terminal.ts';
import {
  enforceArgumentRules,
  notStartedText,
  requireWholeProgram,
  runsProgram,
} from './usage/argument-rules.ts';

const commands: Readonly<Record<string, readonly [summary: string, load: () => Promise<CommandModule>]>> = {
  agent: ['Run an agent.', () => import('./commands/agent.ts')],
  init: ['Set up the first server of a secure cluster.', () => import('./commands/init.ts')],
  enroll: ['Set up this host with a join token.', () => import('./commands/enroll.ts')],
  'join-token': ['Manage the tokens with which hosts enroll.', () => import('./commands/join-token.ts')],
  'allowed-services': [
    'Limit the services that a host may register.',
    () => import('./commands/allowed-services.ts'),
  ],
  status: ['Show an overview: servers, hosts, services and problems.', () => import('./commands/status.ts')],
  members: ['List the members of the cluster.', () => import('./commands/members.ts')],
  problems: ['List what is wrong, and who was notified.', () => import('./commands/problems.ts')],
  checks: ['List checks and their status.', () => import('./commands/checks.ts')],
  apply: ['Store checks, websites, receivers and more on the servers.', () => import('./commands/apply.ts')],
  remove: ['Remove a stored check, website, cron job or receiver.', () => import('./commands/remove.ts')],
  export: ['Print the definitions that the servers store, as YAML.', () => import('./commands/export.ts')],
  targets: [
    'Show websites and devices, with the result of each agent.',
    () => import('./commands/targets.ts'),
  ],
  'cron-jobs': ['List cron jobs and their URLs, or run a job.', () => import('./commands/cron-jobs.ts')],
  top: ['Show problems, checks, members and events live.', () => import('./commands/top.ts')],
  events: ['List or follow the events of the event log.', () => import('./commands/events.ts')],
  history: ['Show the changes of a node, service or check.', () => import('./commands/history.ts')],
  report: ['Report the uptime of hosts, websites, jobs and services.', () => import('./commands/report.ts')],
  why: ['Show why a host was declared failed.', () => import('./commands/why.ts')],
  notify: [
    'Show what was notified, and send failed notifications again.',
    () => import('./commands/notify.ts'),
  ],
  doctor: ['Find common problems of a host and its network.', () => import('./commands/doctor.ts')],
  info: ['Show debugging information about an agent.', () => import('./commands/info.ts')],
  join: ['Make an agent join a cluster.', () => import('./commands/join.ts')],
  leave: ['Remove this host from the cluster, and stop its agent.', () => import('./commands/leave.ts')],
  event: ['Send a user event to all members.', () => import('./commands/event.ts')],
  query: ['Send a query to members and print their responses.', () => import('./commands/query.ts')],
  keygen: ['Generate a gossip encryption key.', () => import('./commands/keygen.ts')],
  keyring: ['Manage gossip encryption keys.', () => import('./commands/keyring.ts')],
  'force-leave': ['Remove a host that has failed or is off.', () => import('./commands/force-leave.ts')],
  retire: ['Stop reporting a failed service that was deregistered.', () => import('./commands/retire.ts')],
  reload: ['Reload the configuration of an agent.', () => import('./commands/reload.ts')],
  maint: ['Control maintenance mode of a node or service.', () => import('./commands/maint.ts')],
  ack: ['Acknowledge a problem to stop its reminders, or release it.', () => import('./commands/ack.ts')],
  note: ['Write a note into the event log, such as "Deployed shop".', () => import('./commands/note.ts')],
  repair: ['Run a command when a check of this host is critical.', () => import('./commands/repair.ts')],
  silence: ['Stop notifications for some time.', () => import('./commands/silence.ts')],
  kv: ['Read and write keys.', () => import('./commands/kv.ts')],
  lock: ['Run a command while holding a lock.', () => import('./commands/lock.ts')],
  acl: ['Manage tokens and policies.', () => import('./commands/acl.ts')],
  sso: ['Let people sign in with their company account.', () => import('./commands/sso.ts')],
  operator: ['Manage Raft servers and recover from quorum loss.', () => import('./commands/operator.ts')],
  backup: ['Write one file from which the cluster can be restored.', () => import('./commands/backup.ts')],
  restore: [
    'Restore a backup, on a new server or into a running cluster.',
    () => import('./commands/restore.ts'),
  ],
  snapshot: ['Save, inspect and restore snapshots of server state.', () => import('./commands/snapshot.ts')],
  tls: ['Create a CA and certificates.', () => import('./commands/tls.ts')],
  validate: [
    'Check the configuration of an agent, or a file for apply.',
    () => import('./commands/validate.ts'),
  ],
  discover: ['Propose checks for the programs of this host.', () => import('./commands/discover.ts')],
  check: ['Test the checks of a file, or run one now.', () => import('./commands/check-test.ts')],
  config: [
    'Show the effective configuration, or convert files to YAML.',
    () => import('./commands/config.ts'),
  ],
  consul: ['Copy data from a running Consul, or compare with it.', () => import('./commands/consul.ts')],
  schema: ['Print the JSON Schema of files and events.', () => import('./commands/schema.ts')],
  completion: [
    'Print the completion script for bash, zsh or fish.',
    () => import('./commands/completion.ts'),
  ],
};

/**
 * The sections of `rollcall --help`, with the daily commands first. Commands that no section names come last.
 */
const sections = {
  'See what is happening:': 'status problems checks members top events history why report',
  'Respond to a problem:': 'ack note silence maint repair notify retire',
  'Define what is checked:': 'discover apply remove export targets cron-jobs check',
  'Add and remove hosts:': 'init join-token enroll leave force-leave',
  'Run the agent of a host:': 'doctor validate reload config info agent',
  'Administer the cluster:': 'backup restore acl sso allowed-services keyring operator',
  'Set up a cluster without init and enroll:': 'join keygen tls snapshot',
};

/** Commands whose argument can be any word, so that a guessed subcommand would be taken as that argument. */
const takesAnyWord = new Map([
  ['event', 'send a user event with that name. To list events: rollcall events'],
  ['note', 'write a note with that text. To list notes: rollcall events --kind note.added'],
  ['backup', 'write a backup to a file with that name. Use: rollcall backup FILE'],
]);

const loadGuesses = () => import('./usage/guesses.ts');

/** A command line that commander has refused. */
class UsageError extends Error {
  readonly command: Command;
  readonly refusal: CommanderError;

  constructor(command: Command, refusal: CommanderError) {
    // Commander lists surplus arguments, among which can be a secret that the shell has split off.
    super(refusal.message.replace(/^error: /, '').replace(/^(too many arguments.*? but got \d+):.*/s, '$1.'));
    this.command = command;
    this.refusal = refusal;
  }
}

/** Runs one command line and returns the exit code: 0, 1 for a failure, 2 for wrong usage. */
export async function run(argv: readonly string[], rawIo: Io): Promise<number> {
  const io = withPrintableOutput(rawIo);
  try {
    if (argv[0] === '__complete') await completeWords(argv.slice(1), io);
    else await runCommand(argv, io);
    return 0;
  } catch (error) {
    return exitCodeOf(error, io);
  }
}

async function runCommand(words: readonly string[], io: Io): Promise<void> {
  const argv = ['help', '--help', '-h'].includes(words[0]!) ? [...words.slice(1), '--help'] : words;
  await requireCommand(argv);
  const program = await buildProgram(io, (name) => name === argv[0]);
  program.hook('preAction', (_, command) => requireWholeProgram(command, argv));
  const outer = program.commands.find((command) => command.name() === argv[0]) ?? program;
  const named = outer.commands.find((command) => command.name() === argv[1]) ?? outer;
  let isAccepted = false;
  named.hook('preAction', () => {
    isAccepted = true;
  });
  try {
    await program.parseAsync(argv, { from: 'user' });
  } catch (error) {
    const explained = await withRightCommand(error, argv);
    if (isAccepted || !runsProgram(named, argv) || !(explained instanceof Exit)) throw explained;
    throw new Exit(explained.code, `${explained.message}\n${notStartedText}`);
  }
}

/** Throws `Exit` unless the command line begins with a command, or is only an option such as `--version`. */
async function requireCommand(argv: readonly string[]): Promise<void> {
  const [first = '--help', second = ''] = argv;
  const names = Object.keys(commands);
  if (first.startsWith('-')) {
    if (argv.length <= 1 || first === '--help') return;
    if (first === '-v' || first === '--version')
      throw new Exit(
        exitUsage,
        `${first} prints the version, and takes no arguments. To test files: rollcall validate PATH`,
      );
    const name = argv.find((word) => names.includes(word)) ?? 'COMMAND';
    throw new Exit(exitUsage, `options follow the command: rollcall ${name} ${first.split('=')[0]} …`);
  }
  if (!names.includes(first))
    throw new Exit(exitUsage, (await loadGuesses()).unknownCommandText(argv, names));
  if (takesAnyWord.has(first) && /^(list|ls|show|status|create|save|now|help)$/.test(second)) {
    const text = `${first} has no command "${second}", and would ${takesAnyWord.get(first)}`;
    throw new Exit(exitUsage, `${text}\nIf you mean that name: rollcall ${first} -- ${second}`);
  }
}

/**
 * Adds the command that the user probably wants to an error about the command line. Returns other errors
 * unchanged.
 */
async function withRightCommand(error: unknown, argv: readonly string[]): Promise<unknown> {
  if (error instanceof UsageError) {
    const advice = (await loadGuesses()).usageAdvice(error.command, error.refusal, argv);
    return new Exit(exitUsage, `${error.message}\n${advice}`.trimEnd());
  }
  // In `targets list`, the guessed subcommand was looked up as a name.
  if (error instanceof Exit && /^unknown [\w ,]+ "(list|ls|all|add|create|status)"/.test(error.message))
    return new Exit(error.code, `${error.message}\n${(await loadGuesses()).answerTo(argv)}`.trimEnd());
  return error;
}

async function completeWords(words: readonly string[], io: Io): Promise<void> {
  const { complete } = await import('./help/complete.ts');
  await complete(await buildProgram(io, (name) => name === words[0]), words, io);
}

/**
 * Builds the command tree. Only commands for which `isLoaded` is true are imported. The rest get just their
 * name and summary.
 */
export async function buildProgram(io: Io, isLoaded: (name: string) => boolean): Promise<Command> {
  const program = withIo(new Command('rollcall'), io)
    .description('Gossip-based health checks with a durable, numbered event log.')
    .version(programVersion, '-v, --version')
    // Without this, `rollcall kv put key -v` would print the version and exit with 0.
    .enablePositionalOptions()
    .configureHelp({ subcommandTerm: (command) => command.name() })
    .helpCommand(false);
  const headings = new Map(
    Object.entries(sections).flatMap(([heading, names]) =>
      names.split(' ').map((name) => [name, heading] as const),
    ),
  );
  for (const name of new Set([...headings.keys(), ...Object.keys(commands)])) {
    const [summary, load] = commands[name]!;
    const command = isLoaded(name) ? withIo((await load()).command(io), io) : new Command();
    program.addCommand(
      command
        .name(name)
        .description(summary)
        .helpGroup(headings.get(name) ?? 'Other commands:'),
    );
  }
  return refuseDashAsPath(program);
}

/**
 * Makes commander print through `io`, enforce the rules for arguments, and throw where it would exit the
 * process.
 */
function withIo(command: Command, io: Io): Command {
  for (const inner of command.commands) withIo(inner, io);
  enforceArgumentRules(command);
  return command
    .exitOverride((error) => {
      throw error.exitCode === 0 || error.code === 'commander.help' ? error : new UsageError(command, error);
    })
    .showSuggestionAfterError(false)
    .configureOutput({
      writeOut: (text) => void io.print(text).catch(() => {}),
      writeErr: (text) => void io.printError(text),
      // `exitCodeOf` prints the error, together with the advice.
      outputError: () => {},
    });
}

async function exitCodeOf(error: unknown, io: Io): Promise<number> {
  if (error instanceof OutputClosedError) return 0;
  if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : exitUsage;
  if (error instanceof Exit) {
    if (error.message !== '') await io.printError(`rollcall: ${plainMessage(error.message)}\n`);
    const advice = adviceFor(error.message);
    if (advice !== '') await io.printError(`${advice}\n`);
    return error.code;
  }
  // An unexpected error is a bug, so print its stack trace for the bug report.
  const trace = error instanceof Error ? (error.stack ?? error.message) : String(error);
  await io.printError(`rollcall: ${isExpected(error) ? error.message : (fullDiskText(error) ?? trace)}\n`);
  return exitFailed;
}
