/** `rollcall ack INCIDENT|NODE[/CHECK]`: acknowledges a failure, so that it is not notified again. */

import { Command } from 'commander';
import type { ApiProblem } from '../../http/notify/problems-schemas.ts';
import { apiOf, printJson, type SharedOptions, userName, withAgent } from '../common-options.ts';
import { type Api, parseJson } from '../http-api.ts';
import { type CheckNames, findTargets, unlessFailed } from '../names.ts';
import { type Io, stripControlChars } from '../terminal.ts';

interface Options extends SharedOptions {
  readonly by?: string;
}

const pageRows = 1_000;
/** First digits of the log id, the offset of the first event, and sometimes the check. */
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
  // The catalog may no longer have the node or check of an open problem.
  const problems = await openProblems(api, failure);
  const problem = problems.find(
    ({ ID, Node, CheckID }) => failure === ID || failure === (CheckID === '' ? Node : `${Node}/${CheckID}`),
  );
  if (problem?.ID === failure) return [{ Incident: failure }];
  const service = problems.find(({ Kind, ServiceName }) => Kind === 'service' && ServiceName === failure);
  if (problem === undefined && service !== undefined) {
    // Most receivers were told of its checks instead, which would continue to escalate.
    return problems.filter(({ ServiceName }) => ServiceName === failure).map(({ ID }) => ({ Incident: ID }));
  }
  const named: CheckNames[] = problem === undefined ? await findTargets(api, failure) : [problem];
  const failing = named.filter(({ Status }) => Status !== 'passing');
  return (failing.length > 0 ? failing : named).map(({ Node, CheckID }) => ({
    Node,
    ...(CheckID !== '' && { Check: CheckID }),
  }));
}

/** Those that the name can stand for. Empty if the token may acknowledge, but not read. */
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
