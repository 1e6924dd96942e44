/** `rollcall note TEXT`: writes the event `note.added`. */
import { Command } from 'commander';
import { apiOf, authorName, byHelp, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { parseJson } from '../http-api.ts';
import { similarNames, unknownName } from '../names.ts';
import type { Io } from '../terminal.ts';

interface Options extends SharedOptions {
  readonly node?: string;
  readonly service?: string;
  readonly by?: string;
}

export function command(io: Io): Command {
  return withAgent(new Command())
    .argument('<text>', 'what has happened, such as "Deployed shop 2.4"')
    .option('--node <name>', 'the node that the note is about')
    .option('--service <name>', 'the service that the note is about')
    .option('--by <name>', byHelp)
    .action((text: string, options: Options) => addNote(text, options, io));
}

async function addNote(text: string, options: Options, io: Io): Promise<void> {
  const api = apiOf(options, io);
  const { node, service } = options;
  const body = { Text: text, Node: node, Service: service, By: options.by || (await authorName(api, io)) };
  const added: { Offset: number } = parseJson(
    await api.put('/v1/events/notes', {}, JSON.stringify(body)),
    api.base,
  );
  await (options.format === 'json' ? printJson(io, added) : io.print(`Noted as event ${added.Offset}.\n`));
  // Only a warning, because a deployment may be noted before its first instance runs.
  for (const [what, name, fields] of [
    ['node', node, ['Node']],
    ['service', service, ['ServiceName', 'ServiceID']],
  ] as const) {
    const known = name && (await similarNames(api, fields, name));
    if (known && !known.includes(name))
      await io.printError(`rollcall: ${unknownName(what, name, known).message}\n`);
  }
}
