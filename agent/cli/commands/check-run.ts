/**
 * `rollcall check run ID`: makes an agent run a check now. The result affects the check's status like the
 * result of a scheduled run.
 */
import { Command } from 'commander';
import { changedFilesText } from '../../../proto/wording/changed-files.ts';
import type { ApiCheckRun } from '../../api/http/consul/agent-checks-schemas.ts';
import type { ApiLocalCheck } from '../../api/http/consul/row-schemas.ts';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { type Api, HttpError, parseJson, pathSegment } from '../http-api.ts';
import { list, unknownName, unlessFailed } from '../names.ts';
import { checkResultLines, isAllPassing, type ShownResult } from '../output/format-check-result.ts';
import { Exit, exitFailed, type Io, stripControlChars } from '../terminal.ts';

/**
 * The request needs no timeout: the agent responds when the run has ended, and the check has its own timeout.
 */
const noTimeout = 0;
const otherNodesAdvice =
  'Only the checks in `rollcall checks --local` can be run here. For another host, run the command there. For a website or device, `rollcall targets NAME` shows the newest results.';

export function command(io: Io): Command {
  return withAgent(new Command('run'))
    .description('Run a check of an agent now, or all checks of a service.')
    .argument('<id>', 'id of a check, or id or name of a service')
    .addHelpText('after', '\nThe exit code is 0 if all results are passing, otherwise 1.')
    .action(async (id: string, options: SharedOptions) => {
      const api = apiOf(options, io);
      await warnOfChangedFiles(options, io);
      const runs: ApiCheckRun[] = [];
      for await (const run of runAll(api, id)) {
        runs.push(run);
        if (options.format === 'table') await io.print(formatRun(run, io));
      }
      if (options.format === 'json') await printJson(io, runs.length === 1 ? runs[0] : runs);
      if (!runs.map(resultOf).every(isAllPassing)) throw new Exit(exitFailed);
    });
}

/** The agent runs the checks that it has loaded. */
async function warnOfChangedFiles(options: SharedOptions, io: Io): Promise<void> {
  const paths = await unlessFailed(apiOf(options, io, 'recovery').json('/v1/agent/changed-files'));
  if (!paths?.length) return;
  const text = `warning: ${changedFilesText(paths)} Run \`sudo rollcall reload\` first.`;
  await io.printError(`${stripControlChars(text)}\n`);
}

/** Runs the check, or each check of the service, one after the other. */
async function* runAll(api: Api, name: string): AsyncGenerator<ApiCheckRun> {
  const run = async (id: string) => {
    const body = await api.put(`/v1/agent/check/run/${pathSegment(id)}`, {}, '', noTimeout);
    return parseJson<ApiCheckRun>(body, api.base);
  };
  try {
    yield await run(name);
  } catch (error) {
    if (!(error instanceof HttpError) || error.status !== 404) throw error;
    for (const id of await checksOfService(api, name, error)) yield await run(id);
  }
}

/**
 * Returns the ids of the service's checks, except TTL checks, which cannot be run. Rethrows `unknownCheck` if
 * the agent lists no checks at all.
 */
async function checksOfService(api: Api, name: string, unknownCheck: HttpError): Promise<string[]> {
  const checks = (await list<ApiLocalCheck>(api, '/v1/agent/checks')) ?? [];
  if (checks.length === 0) throw unknownCheck;
  const own = checks.filter(({ ServiceID, ServiceName }) => [ServiceID, ServiceName].includes(name));
  const found = own.filter(({ Type }) => Type !== 'ttl').map(({ CheckID }) => CheckID);
  if (found.length > 0) return found;
  if (own.length > 0) throw new Exit(exitFailed, 'the service has only TTL checks, which cannot be run');
  const known = checks.flatMap(({ CheckID, ServiceID, ServiceName }) => [CheckID, ServiceID, ServiceName]);
  const { message } = unknownName('check or service', name, new Set(known.filter((each) => each !== '')));
  throw new Exit(exitFailed, `${message}\n${otherNodesAdvice}`);
}

function resultOf(run: ApiCheckRun): ShownResult {
  return {
    status: run.Result,
    output: run.Output,
    metrics: run.Metrics.map(({ Name, Value, Unit }) => ({ name: Name, value: Value, unit: Unit })),
    details: run.Details,
    durationMs: run.DurationMs,
    items: run.Items?.map(({ Name, Result, Output }) => ({ name: Name, status: Result, output: Output })),
  };
}

function formatRun(run: ApiCheckRun, { display }: Io): string {
  const lines = checkResultLines(stripControlChars(run.CheckID), resultOf(run), display);
  const { From, RollcallStatus } = run;
  const change = From === RollcallStatus ? `stays ${From}` : `changes from ${From} to ${RollcallStatus}`;
  return `${[...lines, `  The status ${change}.`].join('\n')}\n`;
}
