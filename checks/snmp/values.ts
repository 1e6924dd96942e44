/** Converts the values of SNMP to text and numbers. */
import { isUtf8 } from 'node:buffer';
import type { Varbind } from 'net-snmp';

export interface SnmpValue {
  /** The value as text, for the output and for comparisons. Binary data is written in hex, such as `00:1b:ff`. */
  readonly text: string;
  /** The value as a number, even if the device sent it as a decimal string. Null if the value is not numeric. */
  readonly number: number | null;
}

const opaque = 0x44;
const counter64 = 0x46;

/** Decodes one SNMP value. Returns null if the device has no such value, or does not allow reading it. */
export function decodeValue({ type, value }: Varbind): SnmpValue | null {
  if (value === null) return null;
  const text = Buffer.isBuffer(value) ? textOfBytes(type, value) : String(value);
  return { text, number: /^[-+]?\d+(?:\.\d+)?(?:e[-+]\d{1,2})?$/.test(text) ? Number(text) : null };
}

function textOfBytes(type: number, bytes: Buffer): string {
  const hex = bytes.toString('hex');
  if (type === counter64) return String(BigInt(`0x0${hex}`));
  // Net-SNMP sends floating-point numbers wrapped in the Opaque type.
  if (type === opaque && /^9f7804.{8}$/.test(hex)) return String(Number(bytes.readFloatBE(3).toPrecision(7)));
  if (type === opaque && /^9f7908.{16}$/.test(hex)) return String(bytes.readDoubleBE(3));
  // Some devices include the terminating zero byte of a C string.
  const text = bytes.toString().replace(/(?<=[^\0])\0$/, '');
  const isText = isUtf8(bytes) && !/[^\P{Cc}\t\r\n]/u.test(text);
  return isText ? text.trim() : hex.replace(/..(?!$)/g, '$&:');
}
