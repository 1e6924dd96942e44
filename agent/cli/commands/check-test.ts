/** `rollcall check test FILE[#ID]` and `rollcall check run` */
import { randomUUID } from 'node:crypto';
import { Command, InvalidArgumentError } from 'commander';
import { realCheckHost } from '../../../checks/host/real-check-host.ts';
import { checkTypes } from '../../../checks/types/index.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { filesNamedIn } from '../../../proto/schema/applied-rights.ts';
import type { CheckDefinition } from '../../../proto/schema/definitions.ts';
import { suggest } from '../../../proto/wording/suggest.ts';
import { formatProblem } from '../../config/problems.ts';
import { redactCheckOutput } from '../../local/redact-output.ts';
import { type CheckInFile, readChecks } from '../checks-of-files.ts';
import { type SharedOptions, withFormat } from '../common-options.ts';
import { isAllPassing } from '../output/format-check-result.ts';
import { Exit, exitFailed, exitUsage, type Io, stripControlChars } from '../terminal.ts';
import { testAllChecks } from '../test-all-checks.ts';
import { formatTestRun, jsonOfRun, testCheck } from '../test-check.ts';
import { command as runCommand } from './check-run.ts';

interface Options extends SharedOptions {
  readonly repeat: number;
}

/** Maximum size of the output of one check run. It equals an agent's default `check_output_max_size`. */
const outputBytesMax = 4_096;
const repeatMax = 10_000;

export function command(io: Io): Command {
  const check = new Command().usage('test|run …');
  check.addCommand(runCommand(io));
  withFormat(check.command('test'))
    .description('Run the checks of a file on this machine, without an agent.')
    .argument(
      '<file[#id]>',
      'configuration of an agent, or file for `rollcall apply`, or a directory of such files; #ID selects one check',
    )
    .option('--repeat <n>', 'number of runs of one check, one after the other', repeatCount, 1)
    .addHelpText(
      'after',
      '\nThe checks, including scripts, run as your user, without the restrictions of the systemd service.\nTo run a check inside the agent, use `rollcall check run ID`.\nIf #ID selects a check with a pattern, such as `disk: "*"`, the output lists everything that the pattern finds.\nThe exit code is 0 if at least one check has run, and all that have run are passing. Otherwise it is 1.',
    )
    .action((target: string, options: Options) => test(target, options, io));
  return check;
}

async function test(target: string, options: Options, io: Io): Promise<void> {
  const [, path = '', id = ''] = /^(.*?)(?:#([^#]*))?$/s.exec(target)!;
  const file = await readChecks(path, id !== '', io);
  const errors = file.problems.filter(({ level }) => level === 'error');
  for (const line of [
    ...file.problems.map(formatProblem),
    ...file.refusals.map((text) => `warning: ${text}`),
  ])
    await io.printError(`${stripControlChars(line)}\n`);
  if (file.checks.length === 0)
    throw new Exit(exitFailed, errors.length > 0 ? 'no valid check found' : 'no check found');
  // The only check of an agent's file is shown in detail, as with its id.
  const hasOne = !file.isForApply && file.checks.length === 1 && file.checks[0]!.obstacle === null;
  const definition = id !== '' || hasOne || options.repeat > 1 ? findCheck(file.checks, id) : null;
  const ports = { ...realCheckHost(`check-test-${randomUUID()}`, file.hostRoot), ...withoutAgent };
  const kinds = redactCheckOutput(checkTypes(ports), () => file.secrets);
  // Nothing but a timer is pending in the pause before a repeat.
  const host = { clock: hostClock({ keepAlive: true }), kinds, outputBytesMax };
  let hasPassed = false;
  try {
    if (definition === null)
      hasPassed = await testAllChecks(file.checks, host, options.format === 'json', io);
    else
      await io.progress(`Running ${definition.id}`, async () => {
        for await (const run of testCheck(definition, options.repeat, host)) {
          hasPassed = isAllPassing(run.result);
          await io.print(
            options.format === 'json' ? `${jsonOfRun(run)}\n` : formatTestRun(run, definition, io.display),
          );
        }
      });
  } finally {
    // Stopping the sandbox also kills processes that a script has left behind.
    await ports.sandbox.stop();
  }
  if (id === '' && errors.length > 0) throw new Exit(exitFailed, 'only the valid checks were tested');
  if (!hasPassed) throw new Exit(exitFailed);
}

/**
 * Finds the check to test. `id` is a check id, or a service or target that has one check, or '' if the file has
 * only one check.
 */
function findCheck(checks: readonly CheckInFile[], id: string): CheckDefinition {
  const withId = checks.filter((check) => (id === '' ? checks.length === 1 : check.id === id));
  const found =
    withId.length > 0 ? withId.slice(0, 1) : checks.filter(({ otherNames }) => otherNames.includes(id));
  const [chosen] = found;
  if (found.length > 1)
    throw new Exit(
      exitFailed,
      `${id} has several checks: choose one of ${found.map(({ id }) => id).join(', ')}`,
    );
  if (chosen === undefined) {
    const ids = checks.map((check) => check.id);
    const near = suggest(id, ids);
    const hint = near === undefined ? `the file has ${ids.join(', ')}` : `did you mean "${near}"?`;
    throw new Exit(
      exitUsage,
      id === ''
        ? `--repeat needs the id of one check, as FILE#ID; ${hint}`
        : `unknown check "${id}": ${hint}`,
    );
  }
  const { definition, obstacle } = chosen;
  if (definition?.spec.type === 'ttl')
    throw new Exit(
      exitFailed,
      `"${chosen.id}" is a TTL check: it gets its status from outside and cannot be run`,
    );
  if (
    definition === null ||
    definition.spec.type === 'refused' ||
    (obstacle !== null && filesNamedIn(definition.spec).length > 0)
  )
    throw new Exit(exitFailed, `"${chosen.id}" cannot be run: ${obstacle}`);
  return definition;
}

/**
 * Stand-ins for the data that alias checks and clock checks normally get from a running agent, because
 * `check test` runs without one.
 */
const withoutAgent = {
  aliases: {
    checksOf: () =>
      Promise.reject(
        new ExpectedError(
          'NO_SERVERS',
          'an alias check needs a running agent, so `rollcall check test` cannot run it',
        ),
      ),
  },
  leaderClock: { measure: async () => null },
};

function repeatCount(text: string): number {
  const count = Number(text);
  if (/^\d+$/.test(text) && count >= 1 && count <= repeatMax) return count;
  throw new InvalidArgumentError(`It must be a number from 1 to ${repeatMax}.`);
}
