/** `rollcall check test FILE[#ID]` and `rollcall check run` */
import { randomUUID } from 'node:crypto';
import { Command, InvalidArgumentError } from 'commander';
import { isInImage } from '../../../checks/host/image.ts';
import { realCheckHost } from '../../../checks/host/real-check-host.ts';
import { checkTypes } from '../../../checks/types/index.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import type { CheckDefinition } from '../../../proto/schema/definitions.ts';
import { suggest } from '../../../proto/text/suggest.ts';
import { hostRootIn } from '../../config/host-root.ts';
import { type LoadResult, loadConfig } from '../../config/load.ts';
import { formatProblem } from '../../config/problems.ts';
import { allChecks } from '../../config/reload/config-diff.ts';
import { collectSecrets } from '../../config/sources/env-and-file-refs.ts';
import { redactCheckOutput } from '../../local/redact-output.ts';
import { type SharedOptions, withFormat } from '../common-options.ts';
import { defaultConfigDir } from '../enrollment/local-tokens.ts';
import { isAllPassing } from '../output/format-check-result.ts';
import { Exit, exitFailed, exitUsage, type Io, stripControlChars } from '../terminal.ts';
import { formatTestRun, type TestRun, testCheck } from '../test-check.ts';
import { hostForFiles } from '../validate/as-service.ts';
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
    .description('Run a check from a configuration file, without an agent.')
    .argument('<file[#id]>', 'file or directory, with the id of the check if it has several')
    .option('--repeat <n>', 'number of runs, one after the other', repeatCount, 1)
    .addHelpText(
      'after',
      '\nScripts are executed. For a pattern, each item that it finds is listed.\nThe exit code is 0 if the last result and its items are passing, otherwise 1.\nThe check runs as you, without the restrictions of the systemd service.\n`rollcall check run ID` runs it in the agent.',
    )
    .action((target: string, options: Options) => test(target, options, io));
  return check;
}

async function test(target: string, options: Options, io: Io): Promise<void> {
  const [, path = '', id = ''] = /^(.*?)(?:#([^#]*))?$/s.exec(target)!;
  const loaded = await loadConfig(
    { paths: [path], flags: {}, partial: true, addsHostChecks: id !== '' },
    await hostForFiles([path], io),
  );
  const errors = loaded.problems.filter(({ level }) => level === 'error');
  for (const problem of errors) await io.printError(`${stripControlChars(formatProblem(problem))}\n`);
  const definition = findCheck(loaded, id);
  const hostRoot = hostRootIn(loaded.tree) ?? (await hostRootOfAgent());
  const ports = { ...realCheckHost(`check-test-${randomUUID()}`, hostRoot), ...withoutAgent };
  const kinds = redactCheckOutput(checkTypes(ports), () => collectSecrets(loaded.tree));
  let last: TestRun | undefined;
  try {
    const host = { clock: ports.clock, kinds, outputBytesMax };
    await io.progress(`Running ${definition.id}`, async () => {
      for await (const run of testCheck(definition, options.repeat, host)) {
        last = run;
        await io.print(
          options.format === 'json' ? `${JSON.stringify(run)}\n` : formatTestRun(run, definition, io.display),
        );
      }
    });
  } finally {
    // Stopping the sandbox also kills processes that a script has left behind.
    await ports.sandbox.stop();
  }
  if (last === undefined || !isAllPassing(last.result)) throw new Exit(exitFailed);
}

/** In the container, a check must see the same host as in the agent, although another file sets `host_root`. */
async function hostRootOfAgent(): Promise<string | null> {
  if (!isInImage()) return null;
  return hostRootIn((await loadConfig({ paths: [defaultConfigDir], flags: {}, partial: true })).tree);
}

function onlyCheck(service: string, checks: readonly CheckDefinition[]): CheckDefinition | undefined {
  if (checks.length <= 1) return checks[0];
  throw new Exit(
    exitFailed,
    `the service ${service} has several checks: choose one of ${checks.map(({ id }) => id).join(', ')}`,
  );
}

/**
 * Finds the check to test. `id` is a check id, or a service that has one check, or '' if the file has only
 * one check.
 */
function findCheck(loaded: LoadResult, id: string): CheckDefinition {
  const checks = allChecks(loaded.definitions);
  const ofService = loaded.definitions.services
    .filter((service) => [service.id, service.name].includes(id))
    .flatMap((service) => service.checks);
  const chosen =
    id === '' && checks.length === 1
      ? checks[0]
      : (checks.find((check) => check.id === id) ?? onlyCheck(id, ofService));
  if (chosen === undefined) {
    const ids = checks.map((check) => check.id);
    if (ids.length === 0) throw new Exit(exitFailed, 'no valid check found');
    const near = suggest(id, ids);
    const hint = near === undefined ? `the file has ${ids.join(', ')}` : `did you mean "${near}"?`;
    throw new Exit(
      exitUsage,
      id === '' ? `give the id of one check as FILE#ID; ${hint}` : `unknown check "${id}": ${hint}`,
    );
  }
  const { type } = chosen.spec;
  if (type === 'ttl')
    throw new Exit(
      exitFailed,
      `"${chosen.id}" is a TTL check: it gets its status from outside and cannot be run`,
    );
  return chosen;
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
