import {
  type AppliedDefinitions,
  type DefinitionKind,
  parseAppliedDefinition,
  type Target,
} from '../../../proto/schema/definitions/applied.ts';
import type { ParsedDefinition } from '../../../proto/schema/definitions/problem.ts';

export interface SourceRow {
  readonly source: string;
  readonly isRestricted?: true;
  readonly clusterZone?: string;
  readonly predatesSecrecy?: true;
}

interface Parsed<Kind extends DefinitionKind> {
  /** What the source says. */
  readonly result: ParsedDefinition<AppliedDefinitions[Kind]>;
  /** The same with the marks of the row. */
  readonly definition: AppliedDefinitions[Kind] | null;
}

const sourceKeys = Object.keys({
  source: 0,
  isRestricted: 0,
  clusterZone: 0,
  predatesSecrecy: 0,
} satisfies Record<keyof SourceRow, 0>) as Array<keyof SourceRow>;

const parsedRows = new WeakMap<SourceRow, Parsed<DefinitionKind>>();

function parsedOf<Kind extends DefinitionKind>(kind: Kind, row: SourceRow): Parsed<Kind> {
  return parsedRows.getOrInsertComputed(row, () => {
    const result = parseAppliedDefinition(kind, JSON.parse(row.source), row.clusterZone);
    const isRestricted = kind === 'targets' && row.isRestricted;
    const definition = result.ok ? withExemptionOf(row, result.definition) : null;
    return { result, definition: definition && isRestricted ? restricted(definition as Target) : definition };
  }) as Parsed<Kind>;
}

/** Lets `row` use what was parsed of the row that it replaces, if both say the same. Returns `row`. */
export function withParsedOf<Row extends SourceRow>(before: SourceRow | undefined, row: Row): Row {
  const parsed = before && parsedRows.get(before);
  if (parsed && sourceKeys.every((key) => before[key] === row[key])) parsedRows.set(row, parsed);
  return row;
}

/** Like `parseAppliedDefinition`. Most of what `rollcall apply` submits is stored as it is, and so is parsed already. */
export function parseUnlessStored<Kind extends DefinitionKind>(
  kind: Kind,
  value: unknown,
  stored: SourceRow | undefined,
  clusterZone?: string,
): ParsedDefinition<AppliedDefinitions[Kind]> {
  return stored !== undefined && stored.clusterZone === clusterZone && stored.source === JSON.stringify(value)
    ? parsedOf(kind, stored).result
    : parseAppliedDefinition(kind, value, clusterZone);
}

/**
 * Returns the parsed definition, or null if this server cannot parse what another server has accepted, for
 * example because it runs an older version or lacks a time zone.
 */
export function parsedOrNull<Kind extends DefinitionKind>(
  kind: Kind,
  row: SourceRow,
): AppliedDefinitions[Kind] | null {
  return parsedOf(kind, row).definition;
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
