/** `rollcall ack INCIDENT|NODE[/CHECK]`: acknowledges a failure, so that it is not notified again. */

import { Command } from 'commander';
import type { ApiProblem } from '../../../proto/schema/api/problem.ts';
import { apiOf, printJson, type SharedOptions, userName, withAgent } from '../common-options.ts';
import { type Api, parseJson } from '../http-api.ts';
import { type CheckNames, findTargets, unlessFailed } from '../names.ts';
import { type Io, stripControlChars } from '../terminal.ts';

interface Options extends SharedOptions {
  readonly by?: string;
}

const pageRows = 1_000;
/**
 * Matches an incident id. It consists of the first 8 hex digits of the event log's id, the offset of the
 * incident's first event, and sometimes a suffix for the check.
 */
const incidentForm = /^[0-9a-f]{8}-\d+(-|$)/;

export function command(io: Io): Command {
  return withAgent(new Command())
    .argument('<failure>', 'id of an incident or problem, SERVICE, NODE, NODE/CHECK or NODE/SERVICE')
    .option('--by <name>', 'who takes care of it (default: your user name)')
    .action(async (failure: string, options: Options) => {
      const by = options.by ?? userName(io);
      const api = apiOf(options, io);
      const answers: unknown[] = [];
      for (const target of await targetsOf(api, failure)) {
        answers.push(
          parseJson(await api.put('/v1/notify/ack', {}, JSON.stringify({ ...target, By: by })), api.base),
        );
      }
      if (options.format === 'json') return printJson(io, answers.length === 1 ? answers[0] : answers);
      await io.print(`${stripControlChars(`${failure} is taken by ${by}`)}.\n`);
    });
}

async function targetsOf(api: Api, failure: string): Promise<Array<Record<string, string>>> {
  if (incidentForm.test(failure)) return [{ Incident: failure }];
  // Look for the name in the servers' list of open problems before the catalog, because a failing node or
  // check may have been removed from the catalog.
  const problems = await openProblems(api, failure);
  const problem = problems.find(
    ({ ID, Node, CheckID }) => failure === ID || failure === (CheckID === '' ? Node : `${Node}/${CheckID}`),
  );
  if (problem?.ID === failure) return [{ Incident: failure }];
  const service = problems.find(({ Kind, ServiceName }) => Kind === 'service' && ServiceName === failure);
  if (problem === undefined && service !== undefined) {
    // Acknowledge the failures of the service's checks too. Most receivers were notified about the individual
    // checks, and those notifications would keep escalating.
    return problems.filter(({ ServiceName }) => ServiceName === failure).map(({ ID }) => ({ Incident: ID }));
  }
  const named: CheckNames[] = problem === undefined ? await findTargets(api, failure) : [problem];
  const failing = named.filter(({ Status }) => Status !== 'passing');
  return (failing.length > 0 ? failing : named).map(({ Node, CheckID }) => ({
    Node,
    ...(CheckID !== '' && { Check: CheckID }),
  }));
}

/**
 * Returns the open problems that `name` may refer to. The list is empty if the token may acknowledge problems
 * but not read them.
 */
async function openProblems(api: Api, name: string): Promise<readonly ApiProblem[]> {
  const [node = '', ...check] = name.split('/');
  const selections = [
    { node, check: check.join('/') },
    { service: name },
    ...(/^\d[\w-]*$/.test(name) ? [{ q: name }] : []),
  ];
  const problems = new Map<string, ApiProblem>();
  for (const selection of selections) {
    for (let offset = 0, count = 1; offset < count; offset += pageRows) {
      const query = { ...selection, offset: `${offset}`, limit: `${pageRows}`, output: '0' };
      const page = await unlessFailed(api.json('/v1/lists/problems', query));
      for (const { Problem } of page?.Rows ?? []) problems.set(Problem.ID, Problem);
      count = page?.Matching ?? 0;
    }
  }
  return [...problems.values()];
}
