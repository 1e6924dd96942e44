/** `rollcall query NAME [PAYLOAD]`: sends a Serf query and prints the responses. */

import { Command } from 'commander';
import type { QueryResponses } from '../../api/http/consul/serf-query-schemas.ts';
import { apiOf, collect, printJson, type SharedOptions, wholeNumber, withAgent } from '../common-options.ts';
import { parseJson, pathSegment, type Query } from '../http-api.ts';
import { requireNode } from '../names.ts';
import { type Io, stripControlChars } from '../terminal.ts';

interface Options extends SharedOptions {
  readonly node?: readonly string[];
  readonly tag?: readonly string[];
  readonly ack?: boolean;
  readonly relay?: number;
  readonly timeout?: string;
}

export function command(io: Io): Command {
  return withAgent(new Command())
    .argument('<name>', 'name of the query; rollcall agents respond to rollcall:health')
    .argument('[payload]', 'payload of the query')
    .option('--node <name>', 'send only to this member; repeatable', collect)
    .option('--tag <key=expression>', 'send only to members with a matching tag; repeatable', collect)
    .option('--ack', 'also print which members received the query')
    .option('--relay <n>', 'number of members that relay each response (0 to 5)', wholeNumber)
    .option('--timeout <time>', 'how long to wait for responses; default: depends on the cluster size')
    .action(async (name: string, payload: string | undefined, options: Options) => {
      const api = apiOf(options, io);
      const path = `/v1/agent/query-members/${pathSegment(name)}`;
      for (const node of options.node ?? []) await requireNode(api, node);
      const body = await io.progress('Waiting for responses', () =>
        api.put(path, queryOf(options), payload ?? ''),
      );
      const result = parseJson<QueryResponses>(body, api.base);
      if (options.format === 'json') return printJson(io, result);
      await io.print(formatResponses(result, options.ack === true));
    });
}

function queryOf({ node, tag, ack, relay, timeout }: Options): Query {
  return {
    node,
    tag,
    ack: ack ? '' : undefined,
    'relay-factor': relay === undefined ? undefined : String(relay),
    timeout,
  };
}

/** Formats the responses with the member's name at the start of each line, followed by a summary. */
function formatResponses({ Acks, Answers }: QueryResponses, withAcks: boolean): string {
  const acks = withAcks ? [...Acks].sort().map((name) => `${name} received the query`) : [];
  const responses = Answers.flatMap(({ From, Payload }) => {
    const text = Buffer.from(Payload ?? '', 'base64').toString('utf8');
    return text
      .trimEnd()
      .split('\n')
      .map((line) => `${From}: ${line}`);
  });
  const total = `${Answers.length} ${Answers.length === 1 ? 'response' : 'responses'}`;
  const summary = withAcks ? `${Acks.length} members received the query, ${total}.` : `${total}.`;
  return `${[...acks, ...responses].map(stripControlChars).concat(summary).join('\n')}\n`;
}
