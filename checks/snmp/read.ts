/** Reads the values that one run of an `snmp` check needs. */
import { NetworkError } from '../../proto/check-host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import type { SnmpSession } from './session.ts';
import { decodeValue, type SnmpValue } from './values.ts';

const sysUpTime = '1.3.6.1.2.1.1.3.0';
const rowsMax = 20_000;
/** Names in the message about a row that was not found. */
const namesShownMax = 20;

export interface Reading {
  /** With the index of the row. */
  readonly oid: string;
  readonly value: SnmpValue;
  /** Null without `snmp_percent_of`. */
  readonly total: SnmpValue | null;
  /** Hundredths of a second since the device's SNMP agent started. Null without `snmp_rate`, and if the device does not show it. */
  readonly uptime: number | null;
}

type Spec = SpecOf<'snmp'>;

/** Rejects with a NetworkError, also when a value or the row is missing. */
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

/** Returns the index with its leading dot. */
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
