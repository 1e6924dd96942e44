/** Reads the values that one run of an `snmp` check needs. */
import { NetworkError } from '../../proto/check-host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import type { SnmpSession } from './session.ts';
import { decodeValue, type SnmpValue } from './values.ts';

const sysUpTime = '1.3.6.1.2.1.1.3.0';
const rowsMax = 20_000;
/** Maximum number of row names that are listed in the error message when the wanted row is not found. */
const namesShownMax = 20;

export interface Reading {
  /** The OID that was read, including the row index. */
  readonly oid: string;
  readonly value: SnmpValue;
  /**
   * The total that the value is a percentage of, read from the OID in `snmp_percent_of`. Null if the check does not set
   * that key.
   */
  readonly total: SnmpValue | null;
  /**
   * Time since the device's SNMP agent started, in hundredths of a second. Null if the check does not use `snmp_rate`,
   * or if the device does not report it.
   */
  readonly uptime: number | null;
}

type Spec = SpecOf<'snmp'>;

/**
 * Reads the check's values from the device. Rejects with a NetworkError on any failure, including a missing value or
 * row.
 */
export async function read(session: SnmpSession, { oid, row, totalOid, isRate }: Spec): Promise<Reading> {
  const index = row === null ? '' : await findRow(session, row);
  const oids = [
    oid + index,
    ...(totalOid === null ? [] : [totalOid + index]),
    ...(isRate ? [sysUpTime] : []),
  ];
  const values = (await session.get(oids)).map(decodeValue);
  const required = (position: number): SnmpValue => {
    const value = values[position];
    if (value) return value;
    const hint = row === null && !oids[position]!.endsWith('.0') ? '; a single value ends with .0' : '';
    throw missing(`the device has no value ${oids[position]}, or does not allow reading it${hint}`);
  };
  return {
    oid: oid + index,
    value: required(0),
    total: totalOid === null ? null : required(1),
    uptime: isRate ? (values.at(-1)?.number ?? null) : null,
  };
}

/** Finds the table row with the given name, and returns its index with a leading dot, such as `.3`. */
async function findRow(session: SnmpSession, { oid, name }: NonNullable<Spec['row']>): Promise<string> {
  const others: string[] = [];
  let index: string | undefined;
  await session.walk(oid, (varbind) => {
    const text = decodeValue(varbind)?.text;
    if (text === name) index = varbind.oid.slice(oid.length);
    else if (text !== undefined) others.push(text.slice(0, 100));
    return index !== undefined || others.length >= rowsMax;
  });
  if (index !== undefined) return index;
  if (others.length === 0)
    throw missing(`the device has no rows below ${oid}, or does not allow reading them`);
  const shown = others.slice(0, namesShownMax).join(', ') + (others.length > namesShownMax ? ', …' : '');
  throw missing(`none of ${others.length} rows of ${oid} has the name "${name}": ${shown}`);
}

function missing(message: string): NetworkError {
  return new NetworkError('NO_VALUE', message);
}
