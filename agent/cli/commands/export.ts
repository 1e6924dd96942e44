/** `rollcall export`: prints the applied definitions, as a file that `rollcall apply` reads. */
import { Command } from 'commander';
import { fleetKindNames, fleetKinds } from '../../../proto/schema/constants.ts';
import { joinNames } from '../../../proto/text/join-names.ts';
import { hasLiteralSecret } from '../../../proto/text/literal-secrets.ts';
import { normalizeKey } from '../../../proto/text/suggest.ts';
import { toYaml } from '../../config/yaml-text.ts';
import { type AgentOptions, apiOf, withConnection } from '../common-options.ts';
import { type Api, HttpError } from '../http-api.ts';
import { type Io, stripControlChars } from '../terminal.ts';

interface Options extends AgentOptions {
  readonly onlyFiles?: boolean;
}

const editableKinds = ['targets', 'cron_jobs'] as const;

export function command(io: Io): Command {
  return withConnection(new Command())
    .option('--only-files', 'leave out what belongs to the web page')
    .action(async (options: Options) => {
      const api = apiOf(options, io);
      const definitions = { ...(await api.json('/v1/apply')) };
      const ofPage = await namesOfPage(api, options);
      for (const kind of options.onlyFiles ? editableKinds : [])
        definitions[kind] = definitions[kind]?.filter((each) => !ofPage.has(nameOf(each)));
      const comments = editableKinds.flatMap((kind) =>
        (definitions[kind] ?? []).flatMap((each, at) =>
          ofPage.has(nameOf(each)) ? [{ path: [kind, at], text: 'Added on the web page.' }] : [],
        ),
      );
      await io.print(toYaml(definitions, comments));
      if (ofPage.size > 0 && !options.onlyFiles)
        await io.printError(
          `note: if you apply this output, your file takes over ${stripControlChars(joinNames([...ofPage]))} from the web page. To avoid that, export with --only-files.\n`,
        );
      const names = fleetKinds.flatMap((kind) =>
        (definitions[kind] ?? [])
          .filter(hasLiteralSecret)
          .map((each) => `${fleetKindNames[kind]} ${Object(each).id ?? Object(each).name}`),
      );
      if (names.length > 0)
        await io.printError(
          `warning: the output contains secrets of ${stripControlChars(joinNames(names))}. Keep it private, or replace each secret with \${file:/path} and apply again.\n`,
        );
    });
}

async function namesOfPage(api: Api, { onlyFiles }: Options): Promise<Set<string>> {
  try {
    const all = await api.json('/v1/definitions');
    return new Set(all.filter(({ Owner }) => Owner === 'page').map(({ Name }) => Name));
  } catch (error) {
    // Release 1.1 does not have this route, and the export is complete without it.
    if (error instanceof HttpError && !onlyFiles) return new Set();
    throw error;
  }
}

/** Keys can be written in any case. */
function nameOf(definition: unknown): string {
  return String(Object.entries(Object(definition)).find(([key]) => normalizeKey(key) === 'name')?.[1]);
}
