/**
 * `rollcall validate PATH…`: says whether an agent would start with a configuration, or whether files for
 * `rollcall apply` are valid, and prints all errors
 * and warnings.
 */
import { stat } from 'node:fs/promises';
import { Command } from 'commander';
import { isUnspecified } from '../../../proto/parse/address.ts';
import { readAppliedFiles } from '../../config/definitions/applied-files.ts';
import { type LoadRequest, loadConfig, readTree } from '../../config/load.ts';
import { formatProblem, type Problem, Problems } from '../../config/problems.ts';
import type { ConfigFile } from '../../config/sources/files.ts';
import type { AgentFlags } from '../../config/sources/flags.ts';
import { type HostFacts, thisHost } from '../../config/sources/host-addresses.ts';
import { printJson, type SharedOptions, withFormat } from '../common-options.ts';
import { Exit, exitFailed, type Io, stripControlChars } from '../terminal.ts';
import { givenOptions } from '../usage/argument-rules.ts';
import { becomeServiceUser, hostOfService, serviceWith } from '../validate/as-service.ts';
import { areForApply, readEarly } from '../validate/file-kind.ts';
import type { ServiceUnit } from '../validate/service-unit.ts';
import { startProblemsOf } from '../validate/start-problems.ts';
import { withAgentFlags } from './agent.ts';

interface Options extends AgentFlags, Pick<SharedOptions, 'format'> {
  readonly partial?: boolean;
}

interface Plan {
  request: LoadRequest;
  readonly host: HostFacts;
  /** A sentence that tells the user how the files were checked, or ''. */
  readonly note: string;
  /** The systemd unit, if the files are the configuration of the rollcall service. */
  readonly unit?: ServiceUnit;
}

/**
 * Placeholder for `data_dir` when the files do not set it. The real agent is then assumed to get its data
 * directory from `--data-dir`.
 */
const unknownDataDir = '/nonexistent';
const partialNote = 'Checked as a part of a configuration, which does not show whether an agent would start';
const applyNote =
  'Checked as files for `rollcall apply`. Only `apply --dry-run` compares them with the hosts and receivers of a cluster.';

const help = `
A directory, or files that set data_dir, are checked as the start of an agent on this host would check them. Add the options that the
agent gets, such as --server. For the directory of the systemd service, use sudo: the options, user, environment and credentials are then
those of the service. Other files are checked as a part of a configuration, or as files for \`rollcall apply\`.`;

export function command(io: Io): Command {
  const validate = withFormat(new Command())
    .argument(
      '<path...>',
      'configuration files, files for apply, or directories of .yaml, .yml, .json and .hcl files',
    )
    .option(
      '--partial',
      'the files are a part of a configuration, or are for another host: what is missing is not an error',
    )
    .addHelpText('after', help)
    .optionsGroup('Options of the agent:');
  for (const option of withAgentFlags(new Command()).options)
    if (option.attributeName() !== 'config') validate.addOption(option);
  return validate.action(async (paths: string[], { format, partial = false, ...flags }: Options) => {
    // The options of an agent say that the files are meant for an agent.
    const isOfAgent = givenOptions(validate).some(({ long }) => long !== '--format' && long !== '--partial');
    const reading = new Problems();
    const early = await readEarly(paths, reading);
    // Otherwise the loader reads the files again, and reports why it cannot.
    const known = early.length > 0 && reading.sorted([]).length === 0 ? early : undefined;
    const isForApply = !isOfAgent && (await areForApply(paths, early, io));
    const plan = isForApply ? null : await planFor({ paths, flags, partial }, early, io);
    // The user of the service may be unable to read what root has read.
    if (plan && !plan.unit) plan.request = { ...plan.request, files: known };
    const { problems, files } = await (plan === null
      ? readAppliedFiles(paths, { files: known })
      : examine(plan));
    const errors = problems.filter((problem) => problem.level === 'error').length;
    if (format === 'json') {
      const Partial = plan === null || plan.request.partial === true;
      await printJson(io, { Valid: errors === 0, Partial, Files: files, Problems: problems.map(toJson) });
    } else {
      for (const problem of problems) await io.print(`${stripControlChars(formatProblem(problem))}\n`);
      await io.print(`${summary(files.length, errors, problems.length - errors)}\n`);
      const note = plan?.note ?? applyNote;
      if (note !== '') await io.printError(`${note}\n`);
    }
    if (errors > 0) throw new Exit(exitFailed);
  });
}

/**
 * Decides whether to check the files as a whole configuration or as a part. If they belong to the systemd
 * service, this process switches to the service's user.
 */
async function planFor(given: LoadRequest, files: readonly ConfigFile[], io: Io): Promise<Plan> {
  const host = thisHost();
  const asPart = { ...given, partial: true };
  const service = given.partial ? null : await serviceWith(given.paths, io);
  if (service !== null) {
    const { unit, request, isWhole } = service;
    if (!becomeServiceUser(unit))
      return { request: asPart, host, note: `${partialNote}: use sudo to check as the user ${unit.user}.` };
    return {
      request: isWhole ? { ...request, flags: { ...request.flags, ...given.flags } } : asPart,
      host: hostOfService(unit),
      unit,
      note: isWhole
        ? `Checked as rollcall.service would start, with the user ${unit.user}.`
        : `${partialNote}: to check that, pass ${request.paths.join(' ')}.`,
    };
  }
  if (given.partial) return { request: given, host, note: '' };
  if (given.flags.dev || given.flags.dataDir !== undefined) return { request: given, host, note: '' };
  const kinds = await Promise.all(given.paths.map((path) => stat(path).catch(() => null)));
  if (files.some((file) => readTree(file, new Problems())?.entries.has('data_dir')))
    return { request: given, host, note: '' };
  if (kinds.some((kind) => kind?.isDirectory()))
    return { request: { ...given, flags: { ...given.flags, dataDir: unknownDataDir } }, host, note: '' };
  return {
    request: asPart,
    host,
    note: `${partialNote}: to check that, pass all files, and add --data-dir or --dev.`,
  };
}

async function examine({ request, host, unit }: Plan) {
  const { config, problems, files } = await loadConfig(request, host);
  if (config === null) return { problems, files };
  const dataDir = config.dataDir === unknownDataDir ? null : config.dataDir;
  // A folder that says nothing about a cluster, such as one with checks, may be meant for `--dev` or an enrolled host.
  const isAlone = !config.server && config.retryJoin.length + config.startJoin.length === 0;
  const isOnlyPart = config.dataDir === unknownDataDir && isAlone && isUnspecified(config.bind.host);
  const bind = isOnlyPart ? { ...config.bind, host: '127.0.0.1' } : config.bind;
  return { problems: [...problems, ...(await startProblemsOf({ ...config, dataDir, bind }, unit))], files };
}

export function toJson(problem: Problem) {
  return {
    Level: problem.level,
    File: problem.at.file,
    Line: problem.at.line,
    Column: problem.at.column,
    Key: problem.key,
    Message: problem.message,
    Suggestion: problem.suggestion,
  };
}

function summary(files: number, errors: number, warnings: number): string {
  const read = `${files} ${files === 1 ? 'file' : 'files'} read`;
  return `${read}: ${counted(errors, 'error')}, ${counted(warnings, 'warning')}`;
}

function counted(count: number, what: string): string {
  return count === 0 ? `no ${what}s` : `${count} ${what}${count === 1 ? '' : 's'}`;
}
