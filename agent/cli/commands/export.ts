/** `rollcall export`: prints the applied definitions, as a file that `rollcall apply` reads. */
import { Command } from 'commander';
import type { EditableKind } from '../../../proto/schema/api/definitions.ts';
import { definitionKinds } from '../../../proto/schema/constants.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import { normalizeKey } from '../../../proto/wording/suggest.ts';
import { toYaml } from '../../config/yaml-text.ts';
import { type AgentOptions, apiOf, withConnection } from '../common-options.ts';
import type { Api } from '../http-api.ts';
import { unlessFailed } from '../names.ts';
import { type Io, stripControlChars } from '../terminal.ts';

interface Options extends AgentOptions {
  readonly onlyFiles?: boolean;
  readonly withSecrets?: boolean;
}

const editableKinds = ['targets', 'cron_jobs', 'receivers'] as const;

export function command(io: Io): Command {
  return withConnection(new Command())
    .option('--only-files', 'leave out the definitions that are edited on the web page')
    .option('--with-secrets', 'print the secrets of checks instead of (hidden), for another cluster')
    .action(async (options: Options) => {
      const api = apiOf(options, io);
      const definitions = {
        ...(await api.json('/v1/apply', { 'with-secrets': options.withSecrets ? '' : undefined })),
      };
      const isPartial = api.wasFiltered;
      // An empty list would say that there are none.
      if (isPartial) delete definitions.fleet_checks;
      const status = await unlessFailed(api.json('/v1/notify/status'));
      const notify: { receivers?: unknown[]; heartbeat?: unknown } = Object(definitions.notify);
      const lists = { ...definitions, receivers: notify.receivers };
      const ofPage = await definitionsOfPage(api, notify.receivers !== undefined);
      const isOfPage = (kind: EditableKind, each: unknown) =>
        ofPage.some(({ Kind, Name }) => Kind === kind && Name === nameOf(each));
      const comments = (options.onlyFiles ? [] : editableKinds).flatMap((kind) =>
        (lists[kind] ?? []).flatMap((each, at) => {
          const path = kind === 'receivers' ? ['notify', kind, at] : [kind, at];
          return isOfPage(kind, each) ? [{ path, text: 'Added on the web page.' }] : [];
        }),
      );
      for (const kind of options.onlyFiles ? new Set(ofPage.map(({ Kind }) => Kind)) : []) {
        const ofFiles = (lists[kind] ?? []).filter((each) => !isOfPage(kind, each));
        if (kind !== 'receivers') definitions[kind] = ofFiles;
        else if (ofFiles.length > 0) notify.receivers = ofFiles;
        // An empty list would say that nobody is to be notified.
        else delete notify.receivers;
      }
      const page: Record<string, unknown> = Object(definitions.status_page);
      const pageKeys =
        definitions.status_page === undefined ? [] : (await api.json('/v1/status/settings')).FromPage;
      for (const key of options.onlyFiles ? pageKeys : []) delete page[key];
      if (Object.keys(page).length === 0) delete definitions.status_page;
      const taken = [...ofPage.map(({ Name }) => Name), ...pageKeys.map((key) => `status_page.${key}`)];
      if (notify.heartbeat && (status ?? (await api.json('/v1/notify/status'))).Heartbeat === 'page') {
        taken.push('the heartbeat');
        if (options.onlyFiles) delete notify.heartbeat;
      }
      if (Object.keys(notify).length === 0) delete definitions.notify;
      await io.print(toYaml(definitions, comments));
      const { Configured, Applied, Settings } = status ?? {};
      const omitted = [
        isPartial &&
          'fleet_checks, notify and status_page, which this token may not read (a token from --reviewer may)',
        Configured && !Applied && 'the block `notify` that the servers have in their own files',
        Settings?.Saved && 'the address and time zone for messages that the web page has set',
        options.onlyFiles && taken.length > 0 && `what belongs to the web page: ${joinNames(taken)}`,
      ];
      for (const what of omitted)
        if (what) await io.printError(`note: this output leaves out ${stripControlChars(what)}.\n`);
      if (taken.length > 0 && !options.onlyFiles)
        await io.printError(
          `note: if you apply this output, your file takes over ${stripControlChars(joinNames(taken))} from the web page. To avoid that, export with --only-files.\n`,
        );
      if (definitionKinds.some((kind) => JSON.stringify(definitions[kind] ?? []).includes('(hidden)')))
        await io.printError(
          'note: (hidden) stands for a value that may be a secret. If you apply the output to this cluster, the stored value is kept. For another cluster, export with --with-secrets.\n',
        );
    });
}

async function definitionsOfPage(api: Api, hasReceivers: boolean) {
  const nodes = await api.json('/v1/definitions');
  const receivers = hasReceivers ? await api.json('/v1/definitions', { kind: 'receivers' }) : [];
  return [...nodes, ...receivers].filter(({ Owner }) => Owner === 'page');
}

/** Keys can be written in any case. */
function nameOf(definition: unknown): string {
  return String(Object.entries(Object(definition)).find(([key]) => normalizeKey(key) === 'name')?.[1]);
}
