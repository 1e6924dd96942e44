/**
 * The `notify` block as `rollcall apply` stores it. It has the keys of a server's file, but `${env:…}` and
 * `${file:…}` stay unresolved, because each server resolves them for itself.
 */

import { isRecord } from '../../encoding/type-guards.ts';
import type { Path } from '../../wording/key-path.ts';
import { type AppliedRight, referencesIn } from '../applied-rights.ts';
import { isJson } from '../evidence.ts';
import type { FieldList } from '../field-list.ts';
import type { ReceiverConfig } from './receivers.ts';
import { type NotifySettings, notifySchema } from './settings.ts';

/** The value of `notify` that removes the applied rules, so that each server uses its files again. */
export const useFiles = 'files';
/** Replaces a secret in `rollcall export`. In a file for `rollcall apply`, it keeps the stored secret. */
export const hiddenValue = '(hidden)';
export const appliedNotifyMax = { length: 512 * 1024, receivers: 500, routes: 500, depth: 24 } as const;

/** A receiver or the heartbeat. Only these have secrets and references. */
export type NotifyDestination = ReceiverConfig | { readonly url: string };

/** Keys of a receiver or of the heartbeat that must have the same value on all servers. */
const sharedKeys = ['name', 'type', 'timeout', 'interval'];

/**
 * Returns the first error in the keys and values of an applied block, or null. The message quotes no secret.
 */
export function findAppliedError(block: unknown): { path: Path; message: string } | null {
  if (!isRecord(block)) return { path: [], message: `must be a map, or the word ${useFiles}` };
  if (!isJson(block, appliedNotifyMax.depth))
    return { path: [], message: `must be JSON of at most ${appliedNotifyMax.depth} levels` };
  for (const key of ['receivers', 'routes'] as const) {
    if (Array.isArray(block[key]) && block[key].length > appliedNotifyMax[key])
      return { path: [key], message: `must have at most ${appliedNotifyMax[key]} items` };
  }
  const hasReference = (path: Path) =>
    referencesIn(JSON.stringify(plainValueAt(block, path) ?? '')).length > 0;
  for (const issue of notifySchema.safeParse(block).error?.issues ?? []) {
    const path = issue.path as Path;
    const isText = typeof plainValueAt(block, path) === 'string' && issue.code !== 'invalid_type';
    if (!(isText || path.at(-1) === 'body') || !hasReference(path)) return { path, message: issue.message };
  }
  const { receivers = [], heartbeat: _, ...others } = block as NotifySettings;
  const destinations = [['heartbeat'], ...receivers.map((_, index) => ['receivers', index])];
  const path = [
    ...Object.keys(others).map((key) => [key]),
    ...destinations.flatMap((start) => sharedKeys.map((key) => [...start, key])),
  ].find(hasReference);
  const message =
    'must be the same on all servers, so it cannot come from a file or a variable: write its value';
  return path === undefined ? null : { path, message };
}

/** Returns the value at `path` in parsed JSON, or undefined. */
export function plainValueAt(root: unknown, path: Path): unknown {
  return path.reduce((here, key) => (Object.hasOwn(Object(here), key) ? Object(here)[key] : undefined), root);
}

export function destinationsOf({ receivers = [], heartbeat }: NotifySettings): NotifyDestination[] {
  return heartbeat === undefined ? receivers : [...receivers, heartbeat];
}

export function isApprise(destination: NotifyDestination): boolean {
  return 'type' in destination && destination.type === 'apprise';
}

/**
 * Whether an Apprise URL has a parameter with which Apprise reads a local file, such as `template=/etc/card.json`.
 * A template that is only a word is the name of a template at the service. The names are those of Apprise 1.9.
 */
export function filesOfApprise(url: string): string[] {
  // Only the first `?` is a separator.
  const query = /\?(.*)/s.exec(url)?.[1] ?? '';
  return [...new URLSearchParams(query.replaceAll(';', '&'))]
    .filter(([name, value]) =>
      /template/i.test(name)
        ? !/^[\w-]*$/.test(value)
        : /(?<!pro)file\W*$|pgp(key|pub|prv)/.test(name.toLowerCase()),
    )
    .map(([, path]) => path);
}

/** Returns `the receiver NAME` or `the heartbeat`. */
export function destinationName(destination: NotifyDestination | { readonly name: string }): string {
  return 'name' in destination ? `the receiver ${destination.name}` : 'the heartbeat';
}

const fileKeys: Readonly<Record<string, unknown>> = {
  tls_ca_file: true,
  tls_cert_file: true,
  tls_key_file: true,
} satisfies FieldList<NotifyDestination, `${string}_file`>;

/** Returns the keys that name a file to read, each with its path. */
export function filesOf(destination: NotifyDestination): Array<[key: string, path: unknown]> {
  return Object.entries(destination).filter(([key, path]) => fileKeys[key] === true && path !== '');
}

/**
 * Returns what a server must have in `applied_checks.allow`, except the rights that depend on the IP address.
 */
export function destinationRights(destination: NotifyDestination): AppliedRight[] {
  return [
    ...('args' in destination ? (['programs'] as const) : []),
    ...(isApprise(destination) ? (['apprise'] as const) : []),
    ...(isApprise(destination) && filesOfApprise((destination as { url: string }).url).length > 0
      ? (['file'] as const)
      : []),
    ...(filesOf(destination).length > 0 ? (['key_files'] as const) : []),
    ...referencesIn(JSON.stringify(destination)),
  ];
}
