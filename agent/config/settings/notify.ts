/**
 * The `notify` block: validates the rules that involve several of its keys, and converts it to the
 * configuration that the server uses. The schema is in `proto/schema/notify/settings.ts`.
 */

import { unroutedSeverity, unroutedText } from '../../../proto/schema/notify/audience.ts';
import type { NotifyConfig } from '../../../proto/schema/notify/config.ts';
import { notifyConfigOf } from '../../../proto/schema/notify/config-of.ts';
import { reportNotifyMistakes } from '../../../proto/schema/notify/mistakes.ts';
import { type NotifySettings, notifySchema } from '../../../proto/schema/notify/settings.ts';
import { secretsOf } from '../../../proto/secrets/secrets.ts';
import type { Problems } from '../problems.ts';
import { combined, setting } from '../setting.ts';
import {
  type Path,
  pathInFile,
  placeOfValue,
  plainAt,
  type SourceObject,
  scalarsIn,
  valueAt,
} from '../sources/source-tree.ts';
import { clusterSettings } from './cluster.ts';

export const notifySettings = {
  /** The notification settings. Null if `notify` is not set, and on client agents. */
  notify: setting({
    key: 'notify',
    description:
      'Who is notified of problems, such as a failing check or a failed host, and how. Only servers send notifications, normally the Raft leader. Store this block for all servers with `rollcall apply`, or put the same block into the files of every server. If both exist, the applied block wins.',
    schema: notifySchema,
    convert: (_, context) => (clusterSettings.server.read(context) ? resolveNotify(context.tree) : null),
    secret: (notify) => [...(notify?.receivers ?? []), notify?.heartbeat ?? {}].flatMap(secretsOf),
    reload: 'live',
  }),
  /**
   * The files that have notification rules. `page_url` does not count, because it also configures the HTTP
   * API.
   */
  notifyFiles: combined({
    key: 'notify',
    from: {},
    convert: (_, { tree }): readonly string[] => {
      const block = valueAt(tree, ['notify']);
      const rules = block?.kind === 'map' ? [...block.entries].filter(([key]) => key !== 'page_url') : [];
      return [...new Set(rules.flatMap(([, { value }]) => scalarsIn(value).map(({ at }) => at.file)))].sort();
    },
    reload: 'live',
  }),
  /**
   * Host name of `notify.page_url`, or ''. Client agents need it too, because links in notifications may lead
   * to their HTTP API.
   */
  pageHost: combined({
    key: 'notify.page_url',
    from: {},
    convert: (_, { tree }) => URL.parse(settingsOf(tree)?.page_url ?? '')?.hostname ?? '',
    reload: 'live',
  }),
};

interface Context {
  /** False if only some files are validated. Receivers may then be defined in other files. */
  readonly complete: boolean;
}

export function checkNotify(tree: SourceObject, { complete }: Context, problems: Problems): void {
  const settings = settingsOf(tree);
  if (settings === null) return;
  const report = (level: 'error' | 'refusal' | 'warning', path: Path, message: string, suggestion = '') => {
    const fullPath = ['notify', ...path];
    const found = valueAt(tree, fullPath);
    problems[level](placeOfValue(tree, fullPath), pathInFile(found, fullPath), message, suggestion);
  };
  const isForServers = Object.keys(settings).some((key) => key !== 'page_url');
  if (complete && isForServers && plainAt(tree, ['server']) !== true) {
    const except = settings.page_url === undefined ? '' : ', except for page_url';
    // Only a warning, because operators often copy one configuration folder to all hosts.
    report(
      'warning',
      [],
      `has no effect on this agent${except}: the servers send the notifications, so store it with \`rollcall apply\``,
    );
  }
  reportNotifyMistakes(settings, { complete, datacenter: String(plainAt(tree, ['datacenter'])) }, report);
  const unrouted = complete && unroutedSeverity(notifyConfigOf(settings));
  if (unrouted) report('refusal', [settings.routes ? 'routes' : 'receivers'], unroutedText(unrouted));
}

/** Converts the `notify` block of a validated tree. Returns null if there is no such block. */
function resolveNotify(tree: SourceObject): NotifyConfig | null {
  const settings = settingsOf(tree);
  return settings && notifyConfigOf(settings);
}

/** Returns the `notify` block, or null if it is missing or invalid. Its errors have already been reported. */
function settingsOf(tree: SourceObject): NotifySettings | null {
  const found = plainAt(tree, ['notify']);
  return found === undefined ? null : (notifySchema.safeParse(found).data ?? null);
}
