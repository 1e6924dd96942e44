/** `rollcall ack PROBLEM`: acknowledges a problem, which stops its reminders, or releases the problem. */

import { Command, Option } from 'commander';
import type { ApiProblem } from '../../../proto/schema/api/problem.ts';
import { acknowledgementText } from '../../../proto/wording/acknowledgements.ts';
import { ownersOfItem } from '../../../proto/wording/plain-words.ts';
import type { Release } from '../../api/http/notify/acknowledge-schemas.ts';
import { apiOf, authorName, byHelp, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { type Api, parseJson } from '../http-api.ts';
import { type CheckNames, findTargets, unlessFailed } from '../names.ts';
import { type Io, stripControlChars } from '../terminal.ts';

interface Options extends SharedOptions {
  readonly by?: string;
  readonly comment?: string;
  readonly release?: boolean;
}

const pageRows = 1_000;
/**
 * Matches an incident id. It consists of the first 8 hex digits of the event log's id, the offset of the
 * incident's first event, and sometimes a suffix for the check.
 */
const incidentForm = /^[0-9a-f]{8}-\d+(-|$)/;

export function command(io: Io): Command {
  return withAgent(new Command())
    .argument('<problem>', 'SERVICE, NODE, NODE/CHECK, NODE/SERVICE, or the id of a problem')
    .option('--by <name>', byHelp)
    .addOption(
      new Option(
        '--comment <text>',
        'a comment for your colleagues, such as what you are doing about it',
      ).conflicts('release'),
    )
    .option('--release', 'end all acknowledgements of the problem, so that it is notified again')
    .action((name: string, options: Options) => acknowledge(name, options, io));
}

async function acknowledge(name: string, options: Options, io: Io): Promise<void> {
  const api = apiOf(options, io);
  const by = options.by || (await authorName(api, io));
  const path = options.release ? '/v1/notify/release' : '/v1/notify/ack';
  const answers: Partial<Release>[] = [];
  for (const target of await targetsOf(api, name))
    answers.push(
      parseJson(
        await api.put(path, {}, JSON.stringify({ ...target, By: by, Comment: options.comment })),
        api.base,
      ),
    );
  if (options.format === 'json') return printJson(io, answers.length === 1 ? answers[0] : answers);
  const released = answers.some(({ Released }) => Released)
    ? 'is released. Reminders and escalation resume'
    : 'was not acknowledged';
  const outcome = options.release ? released : `is acknowledged by ${answers[0]?.By ?? by}`;
  const ended = answers
    .flatMap(({ Ended = [] }) => Ended)
    .map((each) => {
      const problem = each.Node === '' ? each.ServiceName : [each.Node, each.Check].filter(Boolean).join('/');
      return `Ended the acknowledgement of ${problem} by ${acknowledgementText(each)}`;
    });
  await io.print([`${name} ${outcome}.`, ...ended].map((line) => `${stripControlChars(line)}\n`).join(''));
  const used = answers[0]?.By;
  if (options.by && used && used !== options.by.trim())
    await io.printError(
      `note: --by was not used, because your token always acts as ${stripControlChars(used)}\n`,
    );
}

async function targetsOf(api: Api, name: string): Promise<Array<Record<string, string>>> {
  if (incidentForm.test(name)) return [{ Incident: name }];
  // Look for the name in the servers' list of open problems before the catalog, because a failing node or
  // check may have been removed from the catalog.
  const problems = await openProblems(api, name);
  const problem = problems.find(
    ({ ID, Node, CheckID }) => name === ID || name === (CheckID === '' ? Node : `${Node}/${CheckID}`),
  );
  if (problem?.ID === name) return [{ Incident: name }];
  const service = problems.find(({ Kind, ServiceName }) => Kind === 'service' && ServiceName === name);
  if (problem === undefined && service !== undefined) {
    // Acknowledge the problems of the service's checks too. Most receivers were notified about the individual
    // checks, and those notifications would keep escalating.
    return problems.filter(({ ServiceName }) => ServiceName === name).map(({ ID }) => ({ Incident: ID }));
  }
  const items = problems.filter(({ Node, CheckID }) =>
    ownersOfItem(CheckID).some((id) => name === `${Node}/${id}`),
  );
  const open = [...(problem ? [problem] : []), ...items];
  const named: CheckNames[] = open.length > 0 ? open : await findTargets(api, name);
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
    // The items of a check have other ids than that check.
    check.length > 0 ? { node } : { node, check: '' },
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
