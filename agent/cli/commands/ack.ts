/** `rollcall ack INCIDENT|NODE[/CHECK]`: acknowledges a failure, so that it is not notified again. */

import { Command } from 'commander';
import { apiOf, printJson, type SharedOptions, userName, withAgent } from '../common-options.ts';
import { type Api, parseJson } from '../http-api.ts';
import { catalogChecks, checksNamed, namesOf, requireNode, unknownName } from '../names.ts';
import { type Io, stripControlChars } from '../terminal.ts';

interface Options extends SharedOptions {
  readonly by?: string;
}

/** First digits of the log id, the offset of the first event, and sometimes the check. */
const incidentForm = /^[0-9a-f]{8}-\d+(-|$)/;

export function command(io: Io): Command {
  return withAgent(new Command())
    .argument('<failure>', 'incident as in a notification, NODE, NODE/CHECK or NODE/SERVICE')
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

/** Check ids may contain slashes, names of nodes do not. */
async function targetsOf(api: Api, failure: string): Promise<Array<Record<string, string>>> {
  if (incidentForm.test(failure)) return [{ Incident: failure }];
  const [, Node = '', name] = /^([^/]*)(?:\/(.*))?$/s.exec(failure)!;
  await requireNode(api, Node);
  if (name === undefined) return [{ Node }];
  const checks = (await catalogChecks(api)).filter((check) => check.Node === Node);
  if (checks.length === 0) return [{ Node, Check: name }];
  const named = checksNamed(checks, name);
  if (named.length === 0) throw unknownName('check or service', name, checks.flatMap(namesOf));
  const failing = named.filter(({ Status }) => Status !== 'passing');
  return (failing.length > 0 ? failing : named).map(({ CheckID }) => ({ Node, Check: CheckID }));
}
