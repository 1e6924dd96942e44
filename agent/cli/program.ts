/** Parses `rollcall COMMAND …` and loads only the file of that command, so that short commands start fast. */

import { Command, CommanderError } from 'commander';
import { isExpected } from '../../proto/errors.ts';
import { suggest } from '../../proto/text/suggest.ts';
import { programVersion } from '../../proto/version.ts';
import type { CommandModule } from './common-options.ts';
import { refuseDashAsPath } from './file-arguments.ts';
import { adviceFor } from './output/advice.ts';
import { Exit, exitFailed, exitUsage, type Io, OutputClosedError, withPrintableOutput } from './terminal.ts';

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
  apply: ['Store fleet checks, targets, cron jobs and receivers.', () => import('./commands/apply.ts')],
  export: ['Print the applied definitions as YAML.', () => import('./commands/export.ts')],
  targets: ['Show what each agent sees of the targets.', () => import('./commands/targets.ts')],
  'cron-jobs': ['List cron jobs and their URLs, or run a job.', () => import('./commands/cron-jobs.ts')],
  top: ['Show problems, checks, members and events live.', () => import('./commands/top.ts')],
  events: ['List or follow the events of the event log.', () => import('./commands/events.ts')],
  history: ['Show the changes of a node, service or check.', () => import('./commands/history.ts')],
  report: ['Report uptime and incidents of services and nodes.', () => import('./commands/report.ts')],
  why: ['Show why a node was declared failed.', () => import('./commands/why.ts')],
  notify: [
    'Show what was notified, and send failed notifications again.',
    () => import('./commands/notify.ts'),
  ],
  doctor: ['Find common problems of a host and its network.', () => import('./commands/doctor.ts')],
  info: ['Show debugging information about an agent.', () => import('./commands/info.ts')],
  join: ['Tell an agent to join a cluster.', () => import('./commands/join.ts')],
  leave: ['Gracefully leave the cluster and stop the agent.', () => import('./commands/leave.ts')],
  event: ['Send a user event to all members.', () => import('./commands/event.ts')],
  query: ['Send a query to members and print their responses.', () => import('./commands/query.ts')],
  keygen: ['Generate a gossip encryption key.', () => import('./commands/keygen.ts')],
  keyring: ['Manage gossip encryption keys.', () => import('./commands/keyring.ts')],
  'force-leave': ['Retire a failed or stopped node.', () => import('./commands/force-leave.ts')],
  retire: ['Retire a service that failed and was deregistered.', () => import('./commands/retire.ts')],
  reload: ['Reload the configuration of an agent.', () => import('./commands/reload.ts')],
  maint: ['Control maintenance mode of a node or service.', () => import('./commands/maint.ts')],
  ack: ['Acknowledge a failure, so that it is not notified again.', () => import('./commands/ack.ts')],
  silence: ['Stop notifications for some time.', () => import('./commands/silence.ts')],
  kv: ['Read and write keys.', () => import('./commands/kv.ts')],
  lock: ['Run a command while holding a lock.', () => import('./commands/lock.ts')],
  acl: ['Manage tokens and policies.', () => import('./commands/acl.ts')],
  operator: ['Manage Raft servers and recover from quorum loss.', () => import('./commands/operator.ts')],
  backup: ['Write one file from which the cluster can be restored.', () => import('./commands/backup.ts')],
  restore: [
    'Restore a backup, on a new server or into a running cluster.',
    () => import('./commands/restore.ts'),
  ],
  snapshot: ['Save, inspect and restore snapshots of server state.', () => import('./commands/snapshot.ts')],
  tls: ['Create a CA and certificates.', () => import('./commands/tls.ts')],
  validate: [
    'Check whether an agent would start with a configuration.',
    () => import('./commands/validate.ts'),
  ],
  check: ['Test a check from a file, or run one now.', () => import('./commands/check-test.ts')],
  config: [
    'Show the effective configuration, or convert files to YAML.',
    () => import('./commands/config.ts'),
  ],
  schema: ['Print the JSON Schema of files and events.', () => import('./commands/schema.ts')],
  completion: [
    'Print the completion script for bash, zsh or fish.',
    () => import('./commands/completion.ts'),
  ],
};

/** The command to suggest for a word that people know from Consul, systemd or other monitoring programs. */
const guessedCommands = new Map(
  Object.entries({
    status: 'health overview summary',
    members: 'nodes hosts',
    checks: 'catalog services monitors list ls ps',
    problems: 'alerts incidents',
    events: 'log logs monitor watch tail subscribe',
    'cron-jobs': 'cron jobs',
    silence: 'mute downtime pause',
    maint: 'maintenance',
    ack: 'acknowledge',
    report: 'uptime',
    agent: 'start run server',
    '--version': 'version',
  }).flatMap(([command, words]) => words.split(' ').map((word) => [word, command] as const)),
);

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
  const argv = words[0] === 'help' ? [...words.slice(1), '--help'] : words;
  const chosen = argv.find((word) => !word.startsWith('-'));
  if (chosen !== undefined && commands[chosen] === undefined) {
    const near = guessedCommands.get(chosen) ?? suggest(chosen, Object.keys(commands));
    const hint = near === undefined ? 'see rollcall --help' : `did you mean "${near}"?`;
    throw new Exit(exitUsage, `unknown command "${chosen}": ${hint}`);
  }
  const program = await buildProgram(io, (name) => name === chosen);
  await program.parseAsync(argv, { from: 'user' });
}

async function completeWords(words: readonly string[], io: Io): Promise<void> {
  const { complete } = await import('./help/complete.ts');
  await complete(await buildProgram(io, (name) => name === words[0]), words, io);
}

/**
 * Builds the command tree. Only commands for which `isLoaded` is true are imported. The rest get just their name and
 * summary.
 */
export async function buildProgram(io: Io, isLoaded: (name: string) => boolean): Promise<Command> {
  const program = withIo(new Command('rollcall'), io)
    .description('Gossip-based health checks with a durable, numbered event log.')
    .version(programVersion, '-v, --version')
    .helpCommand(false);
  for (const [name, [summary, load]] of Object.entries(commands)) {
    if (isLoaded(name)) {
      const command = (await load()).command(io).name(name).description(summary);
      program.addCommand(withIo(command, io));
    } else program.command(name).description(summary).usage('[options]');
  }
  return refuseDashAsPath(program);
}

/** Makes commander print through `io`, and throw where it would exit the process. */
function withIo(command: Command, io: Io): Command {
  for (const inner of command.commands) withIo(inner, io);
  return command
    .exitOverride()
    .showSuggestionAfterError()
    .configureOutput({
      writeOut: (text) => void io.print(text).catch(() => {}),
      writeErr: (text) => void io.printError(text),
      outputError: (text, write) => write(text.replace(/^error: /, 'rollcall: ')),
    });
}

async function exitCodeOf(error: unknown, io: Io): Promise<number> {
  if (error instanceof OutputClosedError) return 0;
  if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : exitUsage;
  if (error instanceof Exit) {
    if (error.message !== '') await io.printError(`rollcall: ${error.message}\n`);
    const advice = adviceFor(error.message);
    if (advice !== '') await io.printError(`${advice}\n`);
    return error.code;
  }
  // An unexpected error is a bug, so print its stack trace for the bug report.
  const trace = error instanceof Error ? (error.stack ?? error.message) : String(error);
  await io.printError(`rollcall: ${isExpected(error) ? error.message : trace}\n`);
  return exitFailed;
}
