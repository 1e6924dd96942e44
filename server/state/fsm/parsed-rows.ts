import {
  type FleetDefinitions,
  type FleetKind,
  parseFleetDefinition,
  type Target,
} from '../../../proto/schema/definitions/fleet.ts';

export interface SourceRow {
  readonly source: string;
  readonly isRestricted?: true;
}

const parsedRows = new WeakMap<SourceRow, unknown>();

/**
 * Returns the parsed definition, or null if this server cannot parse what another server has accepted, for
 * example because it runs an older version or lacks a time zone.
 */
export function parsedOrNull<Kind extends FleetKind>(
  kind: Kind,
  row: SourceRow,
): FleetDefinitions[Kind] | null {
  if (!parsedRows.has(row)) {
    const parsed = parseFleetDefinition(kind, JSON.parse(row.source));
    const isRestricted = kind === 'targets' && row.isRestricted;
    if (!parsed.ok) parsedRows.set(row, null);
    else parsedRows.set(row, isRestricted ? restricted(parsed.definition as Target) : parsed.definition);
  }
  return parsedRows.get(row) as FleetDefinitions[Kind] | null;
}

/** Marks the checks of an editor. */
export function restricted(target: Target): Target {
  return { ...target, checks: target.checks.map((check) => ({ ...check, isRestricted: true })) };
}
