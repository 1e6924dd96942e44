/**
 * The rights that a host must grant in `applied_checks.allow` before it runs a check from `rollcall apply`.
 * The agent enforces these rights. The servers use them only to choose the agents for a check and to print
 * warnings. This file does not import the schema library, because every agent loads it.
 */

import { factsOf } from './check-type-table.ts';
import type { CheckSpec } from './definitions.ts';
import type { FieldList } from './field-list.ts';

/** The possible values of `applied_checks.allow`, each with a description of the action that it permits. */
const uses = {
  programs: 'runs a program',
  docker: 'runs a program in a container',
  containers: 'reads the state of containers',
  key_files: 'reads a certificate or key file',
  file: 'takes a value from a file',
  env: 'takes a value from the environment',
  link_local: 'connects to a link-local or cloud metadata address',
  agent_api: 'connects to the HTTP API of the agent',
  apprise: 'sends through the program apprise',
} as const;

export type AppliedRight = keyof typeof uses;
export const appliedRights = Object.keys(uses) as [AppliedRight, ...AppliedRight[]];

/** Matches an entry of `applied_checks.allow` that limits the right `file` to a folder. */
export const folderRight = /^file:(\/.*)$/;

export function foldersIn(allow: readonly string[]): string[] {
  return allow.flatMap((entry) => folderRight.exec(entry)?.[1] ?? []);
}

/** Returns the rights without their folders, which only the host itself needs to know. */
export function rightsIn(allow: readonly string[]): string[] {
  return [...new Set(allow.map((entry) => entry.replace(folderRight, 'file')))];
}

/** The setting `applied_checks` of a host. */
export interface AppliedPolicy {
  readonly enabled: boolean;
  /**
   * The rights that the host grants. They are plain strings, because a newer agent may report rights that
   * this version does not know.
   */
  readonly allow: readonly string[];
}

/** Why a host refuses a check with a key that its version does not know, worded as the end of a sentence. */
export const tooOldText = 'the version of rollcall on the host is too old for the check: upgrade it';

/** Why a check of an editor may not connect to an address, worded as the end of a sentence. */
export const editorAddressText =
  'the checks of an editor may not connect to a loopback or link-local address, or to the API of the agent';

export const defaultAppliedPolicy: AppliedPolicy = { enabled: true, allow: [] };

/**
 * Returns the rights that a check needs, except those that depend on the address it connects to. `source` is
 * the check's text before references to files and variables are resolved.
 */
export function rightsNeeded(spec: CheckSpec, source: string): AppliedRight[] {
  const { right } = factsOf(spec.type);
  return [
    ...(right === undefined ? [] : [right]),
    ...(right !== 'key_files' && filesNamedIn(spec).length > 0 ? (['key_files'] as const) : []),
    ...referencesIn(source),
  ];
}

/**
 * Returns which kinds of references (`${env:…}`, `${file:…}`) a text contains. It looks only for the opening
 * `${env:` or `${file:`. If it matched whole references, an unclosed reference in one JSON string would
 * extend over the next reference and hide it.
 */
export function referencesIn(text: string): AppliedRight[] {
  return (['env', 'file'] as const).filter((kind) => text.includes(`\${${kind}:`));
}

const fileFields: Readonly<Record<string, unknown>> = {
  caFile: true,
  certFile: true,
  keyFile: true,
  kubeconfigFile: true,
} satisfies FieldList<CheckSpec, `${string}File`>;

/** Returns the files that a check's settings name to read. */
export function filesNamedIn(value: unknown): string[] {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) =>
    fileFields[key] === true && inner !== '' ? String(inner) : filesNamedIn(inner),
  );
}

/**
 * Returns the reason why a host with this policy refuses a check that needs these rights, or null if the host
 * runs the check. The reason is worded as the end of a sentence.
 */
export function refusalOf(
  { enabled, allow }: AppliedPolicy,
  needed: readonly AppliedRight[],
  subject = 'the check',
): string | null {
  if (!enabled) return 'the host has applied_checks.enabled: false';
  const missing = needed.filter((right) => !allow.includes(right));
  if (missing.length === 0) return null;
  const what = missing.map((right) => uses[right]).join(' and ');
  return `${subject} ${what}, which needs applied_checks.allow: [${missing.join(', ')}] on the host (\`rollcall enroll --allow ${missing.join(',')}\` sets it)`;
}
