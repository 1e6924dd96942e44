/**
 * Lets an agent start although a check cannot read the file of its secret. That check becomes a warning that
 * says why it is not run, and the other checks still watch the host.
 */
import type { CheckDefinition } from '../../../proto/schema/definitions.ts';
import { refused, withheldLabels } from '../../../proto/schema/refused-check.ts';
import { normalizeKey } from '../../../proto/wording/suggest.ts';
import {
  map,
  mapItems,
  mapValues,
  type Path,
  type SourceNode,
  scalar,
  scalarsIn,
} from '../sources/source-tree.ts';
import type { Placed } from './dependencies.ts';

/** The keys by which lists, routes, silences and other checks refer to a check. */
const keptKeys = new Set(['id', 'checkid', 'name', 'notes', 'serviceid', 'labels', 'dependson']);

/** Whether the value at this path of a configuration is a part of a check. */
export function isInCheck(path: Path): boolean {
  const [top = '', inner = ''] = path.filter((step) => typeof step === 'string');
  return top === 'defaults' || holdsChecks(/^services?$/i.test(top) ? inner : top);
}

function holdsChecks(key: string): boolean {
  return ['check', 'checks'].includes(normalizeKey(key));
}

function unreadableIn(check: SourceNode) {
  return scalarsIn(check, ({ unreadable }) => unreadable !== undefined).flatMap(
    ({ unreadable }) => unreadable!,
  );
}

/**
 * Replaces a check whose secret is missing with a TTL check of the same name, so that it can be parsed: the
 * secret may be its whole URL.
 */
export function parsableCheck(check: SourceNode): SourceNode {
  if (check.kind === 'list') return mapItems(check, parsableCheck);
  if (check.kind !== 'map' || unreadableIn(check).length === 0) return check;
  const kept = [...check.entries].filter(([key]) => keptKeys.has(normalizeKey(key)));
  return map([...kept, ['ttl', { keyAt: check.at, value: scalar('1m', check.at) }]], check.at);
}

export function parsableService(service: SourceNode): SourceNode {
  if (service.kind !== 'map') return service;
  return mapValues(service, (value, key) => (holdsChecks(key) ? parsableCheck(value) : value));
}

/** Returns the definition, or its placeholder if a secret is missing. The default routes send that warning at once. */
export function runnableDefinition({ definition, tree }: Placed<CheckDefinition>): CheckDefinition {
  const unreadable = unreadableIn(tree);
  if (unreadable.length === 0) return definition;
  // The first line becomes the title of the message.
  const reason = `its secret file cannot be read.\n${unreadable[0]!.message}.\nThe agent keeps trying to read it`;
  return {
    ...refused(definition, reason),
    labels: { ...definition.labels, ...withheldLabels },
    spec: { type: 'refused', reason, secretFiles: unreadable.map(({ file }) => file) },
  };
}
