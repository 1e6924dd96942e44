/**
 * Converts the configuration of the monitoring tool Gatus to one file for `rollcall apply`. Each part that
 * cannot be translated produces a warning, and a comment in the new file.
 */

import { Document, type YAMLSeq } from 'yaml';
import { replaceControlChars } from '../../../proto/text/control-chars.ts';
import type { Problems } from '../problems.ts';
import {
  type Place,
  placeOfKey,
  placeOfSource,
  type SourceNode,
  toPlain,
  valueAt,
} from '../sources/source-tree.ts';
import { uniqueNames } from '../unique-names.ts';
import { toCompactYaml } from '../yaml-text.ts';
import type { DefaultAlerts } from './alerts.ts';
import { type Translation, translateEndpoint, translateExternalEndpoint } from './endpoint.ts';
import type { GatusFile } from './files.ts';
import { type Alert, alertSchema } from './schema.ts';

const guide = 'docs/how-to/moving-from-gatus.md';

/** Top-level keys of Gatus that are not translated, each with advice on what to use instead. */
const settings: Readonly<Record<string, string>> = {
  alerting: `nobody is notified until the servers have receivers; see ${guide}`,
  maintenance: 'add a silence with "rollcall silence add --cron"',
  suites: 'no check runs several requests in a row; use a script',
  tunneling: 'checks have no SSH tunnels; run an agent in that network',
  connectivity: 'several agents check each target instead',
  remote: 'convert the files of the other instances too',
  security: 'see docs/reference/security.md',
  ...Object.fromEntries(['ui', 'announcements', 'web', 'storage'].map((key) => [key, `see ${guide}`])),
};
/** Top-level keys that are dropped without a warning, because they only tune the Gatus process. */
const needless = ['metrics', 'debug', 'concurrency', 'disable-monitoring-lock', 'skip-invalid-config-update'];

/** Maps each list of Gatus to the rollcall list that it becomes. */
const lists = { endpoints: 'targets', 'external-endpoints': 'cron_jobs' } as const;

interface Item extends Translation {
  readonly list: (typeof lists)[keyof typeof lists];
}

export interface GatusConversion {
  readonly text: string;
  /** Sentences about the whole conversion. */
  readonly summary: readonly string[];
}

export function convertGatus(files: readonly GatusFile[], problems: Problems): GatusConversion {
  const items: Item[] = [];
  const comments: string[] = [];
  const warn = (at: Place, key: string, message: string) => {
    problems.warning(at, [key], message);
    comments.push(`${key}: ${message}`);
  };
  const defaultAlerts = defaultAlertsOf(files, warn);
  for (const [key, { keyAt, value }] of files.flatMap(({ tree }) => [...tree.entries])) {
    if (key === 'endpoints' || key === 'external-endpoints') {
      items.push(...translateList(key, value, defaultAlerts, problems));
    } else if (Object.hasOwn(settings, key)) warn(keyAt, key, `not translated: ${settings[key]}`);
    else if (!needless.includes(key))
      warn(keyAt, key, 'Gatus 5 has no such key; only anchors in it are used');
  }
  const kept = items.filter(({ keys }) => keys !== null);
  // An empty result is an error, because `apply --prune` with that file would remove all definitions.
  if (kept.length === 0 && !problems.failed) {
    problems.error(placeOfSource(files[0]!.path), [], 'there is no endpoint that can be translated');
  }
  const summary = summaryOf(items);
  const leftOut = items.flatMap((item) =>
    item.keys === null ? [`${titleOf(item)}: ${item.notes[0]!.text}`] : [],
  );
  return { text: toYaml(kept, ['Converted from Gatus.', ...summary, ...comments, ...leftOut]), summary };
}

function translateList(
  key: keyof typeof lists,
  list: SourceNode,
  defaultAlerts: DefaultAlerts,
  problems: Problems,
): Item[] {
  if (list.kind !== 'list') {
    if (toPlain(list) !== null) problems.error(list.at, [key], 'must be a list');
    return [];
  }
  return list.items.map((node, index) => {
    const value = toPlain(node);
    const item = (key === 'endpoints' ? translateEndpoint : translateExternalEndpoint)(value, defaultAlerts);
    for (const { path, text } of item.notes) {
      // Name the endpoint in the warning, because endpoints that share a YAML anchor report the same line.
      problems.warning(placeOfKey(node, path), [key, index, ...path], `${titleOf(item)}: ${text}`);
    }
    return { ...item, list: lists[key] };
  });
}

function titleOf({ group, name }: Translation): string {
  return [group, name].filter((part) => part !== '').join('/') || 'without a name';
}

function defaultAlertsOf(
  files: readonly GatusFile[],
  warn: (at: Place, key: string, message: string) => void,
): DefaultAlerts {
  const found = new Map<string, Alert>();
  for (const { tree } of files) {
    const alerting = valueAt(tree, ['alerting']);
    for (const [provider, { value }] of alerting?.kind === 'map' ? alerting.entries : []) {
      const given = valueAt(value, ['default-alert']);
      if (!given || toPlain(given) === null) continue;
      const parsed = alertSchema.safeParse(toPlain(given));
      if (parsed.success) found.set(provider, { ...found.get(provider), ...parsed.data });
      else {
        const { path, message } = parsed.error.issues[0]!;
        warn(
          given.at,
          'alerting',
          `not translated: ${[provider, 'default-alert', ...path].join('.')} ${message}; this default-alert is ignored`,
        );
      }
    }
  }
  return found;
}

function summaryOf(items: readonly Item[]): string[] {
  const count = (outcome: Item['outcome']) => items.filter((item) => item.outcome === outcome).length;
  const enabled = items.length - count('disabled');
  const texts = items.map(({ keys }) => JSON.stringify(keys));
  const variables = new Set(texts.flatMap((text) => text.match(/(?<=\$\{env:)\w+/g) ?? []));
  const silent = texts.filter((text) => text.includes('"alerts":"none"')).length;
  return [
    `Endpoints: ${count('complete')} of ${enabled} translated completely, ${count('partial')} in part, ${count('left out')} left out.`,
    items.some(({ list, keys }) => list === 'targets' && keys !== null) &&
      `Some things differ for all endpoints, such as the User-Agent and how response times are measured; see "What differs" in ${guide}.`,
    silent > 0 &&
      `Endpoints without alerts: ${silent}. Their problems are notified too, unless a route sends meta.alerts "none" to nobody.`,
    variables.size > 0 &&
      `The checking agents need "applied_checks: {allow: [env]}" and these variables: ${[...variables].sort().join(', ')}.`,
    texts.some((text) => text.includes('"tls_key_file":')) &&
      'The checking agents need "applied_checks: {allow: [key_files]}" and the files of client.tls.',
  ].filter((sentence) => sentence !== false);
}

function toYaml(items: readonly Item[], header: readonly string[]): string {
  const comment = (lines: readonly string[]) =>
    lines.map((line) => ` ${replaceControlChars(line, () => ' ')}`).join('\n');
  const document = new Document({});
  const names = uniqueNames(items);
  for (const [index, { list, keys, notes }] of items.entries()) {
    const node = document.createNode({ name: names[index], ...keys }, { aliasDuplicateObjects: false });
    if (notes.length > 0) node.commentBefore = comment(notes.map(({ text }) => text));
    if (!document.has(list)) document.set(list, document.createNode([]));
    (document.get(list) as YAMLSeq).add(node);
  }
  document.commentBefore = comment(header);
  return toCompactYaml(document);
}
