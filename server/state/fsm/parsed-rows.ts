import {
  type AppliedDefinitions,
  type DefinitionKind,
  parseAppliedDefinition,
  type Target,
} from '../../../proto/schema/definitions/applied.ts';

export interface SourceRow {
  readonly source: string;
  readonly isRestricted?: true;
  readonly clusterZone?: string;
  readonly predatesSecrecy?: true;
}

const parsedRows = new WeakMap<SourceRow, unknown>();

/**
 * Returns the parsed definition, or null if this server cannot parse what another server has accepted, for
 * example because it runs an older version or lacks a time zone.
 */
export function parsedOrNull<Kind extends DefinitionKind>(
  kind: Kind,
  row: SourceRow,
): AppliedDefinitions[Kind] | null {
  if (!parsedRows.has(row)) {
    const parsed = parseAppliedDefinition(kind, JSON.parse(row.source), row.clusterZone);
    const isRestricted = kind === 'targets' && row.isRestricted;
    const definition = parsed.ok ? withExemptionOf(row, parsed.definition) : null;
    parsedRows.set(row, definition && isRestricted ? restricted(definition as Target) : definition);
  }
  return parsedRows.get(row) as AppliedDefinitions[Kind] | null;
}

/** Marks the definition of a row that remote hosts have run since before the upgrade. */
export function withExemptionOf<Definition extends object>(
  row: SourceRow,
  definition: Definition,
): Definition {
  return row.predatesSecrecy && 'exemption' in definition
    ? { ...definition, exemption: 'formerHosts' }
    : definition;
}

/** Marks the checks of an editor. */
export function restricted(target: Target): Target {
  return { ...target, checks: target.checks.map((check) => ({ ...check, isRestricted: true })) };
}
