/** Reads the values that one run of an `snmp` check needs. */

import { matchesStars } from '../../proto/parse/glob.ts';
import { NetworkError } from '../../proto/runtime/check-host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import type { SnmpSession } from './session.ts';
import { decodeValue, type SnmpValue } from './values.ts';

const sysUpTime = '1.3.6.1.2.1.1.3.0';
const rowsMax = 20_000;
/**
 * After `snmp_row` has found its row, this many further rows are read to warn about other rows with the same
 * name. Reading all of a large table only for that warning could make the check time out.
 */
const rowsAfterMatchMax = 200;
/** Maximum number of row names that are listed in the error message when the wanted row is not found. */
const namesShownMax = 20;
const nameCharsMax = 100;

export interface Reading {
  /** The OID that was read, including the row index. */
  readonly oid: string;
  /**
   * The name of the row that was read, and the indexes of other rows that also match. Null without
   * `snmp_row`.
   */
  readonly row: { readonly name: string; readonly otherIndexes: readonly string[] } | null;
  readonly value: SnmpValue;
  /**
   * The total that the value is a percentage of, read from the OID in `snmp_percent_of`. Null if the check
   * does not set that key.
   */
  readonly total: SnmpValue | null;
  /**
   * Time since the device's SNMP agent started, in hundredths of a second. Null if the check does not use
   * `snmp_rate`, or if the device does not report it.
   */
  readonly uptime: number | null;
}

type Spec = SpecOf<'snmp'>;

/**
 * Reads the check's values from the device. Rejects with a NetworkError on any failure, including a missing
 * value or row.
 */
export async function read(
  session: SnmpSession,
  { oid, row, totalOid, isRate, hasDecimalComma }: Spec,
): Promise<Reading> {
  const [found, ...others] = row === null ? [] : await findRows(session, row);
  const index = found?.index ?? '';
  const oids = [
    oid + index,
    ...(totalOid === null ? [] : [totalOid + index]),
    ...(isRate ? [sysUpTime] : []),
  ];
  const values = (await session.get(oids)).map((varbind) => decodeValue(varbind, hasDecimalComma));
  const required = (position: number): SnmpValue => {
    const value = values[position];
    if (value) return value;
    const hint = row === null && !oids[position]!.endsWith('.0') ? '; a single value ends with .0' : '';
    throw missing(`the device has no value ${oids[position]}, or does not allow reading it${hint}`);
  };
  return {
    oid: oid + index,
    row: found ? { name: found.name, otherIndexes: others.map((other) => other.index.slice(1)) } : null,
    value: required(0),
    total: totalOid === null ? null : required(1),
    uptime: isRate ? (values.at(-1)?.number ?? null) : null,
  };
}

interface Row {
  /** The row's index with a leading dot, such as `.3`. */
  readonly index: string;
  readonly name: string;
}

/** Finds the table rows that `snmp_row` selects, in the order of the table. Rejects if there is none. */
async function findRows(session: SnmpSession, { and, ...column }: NonNullable<Spec['row']>): Promise<Row[]> {
  if (and === null) return matchingRows(session, column, rowsAfterMatchMax);
  const named = await matchingRows(session, column, rowsMax);
  const indexes = new Set((await matchingRows(session, and, rowsMax)).map(({ index }) => index));
  const rows = named.filter(({ index }) => indexes.has(index));
  if (rows.length === 0)
    throw missing(`no row with the name "${column.name}" has "${and.name}" in ${and.oid}`);
  return rows;
}

/**
 * Returns the rows whose value in the column `oid` matches the pattern `name`, and rejects if there is none.
 * The search ends `rowsAfter` rows after the first match.
 */
async function matchingRows(
  session: SnmpSession,
  { oid, name }: { readonly oid: string; readonly name: string },
  rowsAfter: number,
): Promise<Row[]> {
  const others: string[] = [];
  const matches: Row[] = [];
  let rowsLeft = rowsMax;
  await session.walk(oid, (varbind) => {
    const text = decodeValue(varbind)?.text;
    if (text !== undefined && matchesStars(name, text)) {
      matches.push({ index: varbind.oid.slice(oid.length), name: text.slice(0, nameCharsMax) });
      rowsLeft = Math.min(rowsLeft, rowsAfter + 1);
    } else if (text !== undefined) others.push(text.slice(0, nameCharsMax));
    return --rowsLeft <= 0;
  });
  // Prefer rows whose name equals the pattern exactly, because a real name can contain `*`, as in "Local Area
  // Connection* 1" on Windows.
  const exact = matches.filter((row) => row.name === name);
  if (matches.length > 0) return exact.length > 0 ? exact : matches;
  if (others.length === 0)
    throw missing(`the device has no rows below ${oid}, or does not allow reading them`);
  const shown = others.slice(0, namesShownMax).join(', ') + (others.length > namesShownMax ? ', …' : '');
  throw missing(`none of ${others.length} rows of ${oid} has the name "${name}": ${shown}`);
}

function missing(message: string): NetworkError {
  return new NetworkError('NO_VALUE', message);
}
