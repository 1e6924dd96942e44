/**
 * What a host must allow before it runs a check that came from `rollcall apply`. The agent enforces these rules; the servers use them
 * only to choose agents and to warn. No schema library is imported, because every agent loads this file.
 */
import type { CheckSpec } from './definitions.ts';

/** The values of `applied_checks.allow`, with what a check does that needs them. */
const uses = {
  programs: 'runs a program',
  docker: 'runs a program in a container',
  key_files: 'reads a certificate or key file',
  file: 'takes a value from a file',
  env: 'takes a value from the environment',
  link_local: 'connects to a link-local or cloud metadata address',
  agent_api: 'connects to the HTTP API of the agent',
} as const;

export type FleetRight = keyof typeof uses;
export const fleetRights = Object.keys(uses) as [FleetRight, ...FleetRight[]];

/** The setting `applied_checks` of a host. */
export interface FleetPolicy {
  readonly enabled: boolean;
  /** A newer agent may have values that this version does not know. */
  readonly allow: readonly string[];
}

export const defaultFleetPolicy: FleetPolicy = { enabled: true, allow: [] };

/** The rights that a check needs whatever its addresses are. `source` is its text before references are resolved. */
export function rightsNeeded(spec: CheckSpec, source: string): FleetRight[] {
  return [
    ...(spec.type === 'script' ? (['programs'] as const) : []),
    ...(spec.type === 'docker' ? (['docker'] as const) : []),
    ...(namesFile(spec) ? (['key_files'] as const) : []),
    ...referencesIn(source),
  ];
}

/** The kinds of references in a text. Only their start counts: in JSON, one that lacks its end would swallow the next. */
export function referencesIn(text: string): FleetRight[] {
  return (['env', 'file'] as const).filter((kind) => text.includes(`\${${kind}:`));
}

/** By the name of the field, so that the files of a future check type need the right too. */
function namesFile(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return Object.entries(value).some(([key, inner]) =>
    key.endsWith('File') ? inner !== '' : namesFile(inner),
  );
}

/** Why a host with this policy refuses a check, as the end of a sentence; null if it runs it. */
export function refusalOf({ enabled, allow }: FleetPolicy, needed: readonly FleetRight[]): string | null {
  if (!enabled) return 'the host has applied_checks.enabled: false';
  const missing = needed.filter((right) => !allow.includes(right));
  if (missing.length === 0) return null;
  const what = missing.map((right) => uses[right]).join(' and ');
  return `the check ${what}, which needs applied_checks.allow: [${missing.join(', ')}] on the host`;
}
