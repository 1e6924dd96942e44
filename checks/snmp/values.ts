/** Converts the values of SNMP to text and numbers. */
import { isUtf8 } from 'node:buffer';
import type { Varbind } from 'net-snmp';

export interface SnmpValue {
  /** As it is shown and compared. Bytes that are not text are in hex, such as `00:1b:ff`. */
  readonly text: string;
  /** Also of a text that is a decimal number. Null for other values. */
  readonly number: number | null;
}

const opaque = 0x44;
const counter64 = 0x46;

/** Null if the device has no such value, or does not show it. */
export function decodeValue({ type, value }: Varbind): SnmpValue | null {
  if (value === null) return null;
  const text = Buffer.isBuffer(value) ? textOfBytes(type, value) : String(value);
  return { text, number: /^[-+]?\d+(?:\.\d+)?(?:e[-+]\d{1,2})?$/.test(text) ? Number(text) : null };
}

function textOfBytes(type: number, bytes: Buffer): string {
  const hex = bytes.toString('hex');
  if (type === counter64) return String(BigInt(`0x0${hex}`));
  // Net-SNMP wraps floating-point numbers in Opaque.
  if (type === opaque && /^9f7804.{8}$/.test(hex)) return String(Number(bytes.readFloatBE(3).toPrecision(7)));
  if (type === opaque && /^9f7908.{16}$/.test(hex)) return String(bytes.readDoubleBE(3));
  // Some devices send the zero byte that ends a string in C.
  const text = bytes.toString().replace(/(?<=[^\0])\0$/, '');
  const isText = isUtf8(bytes) && !/[^\P{Cc}\t\r\n]/u.test(text);
  return isText ? text.trim() : hex.replace(/..(?!$)/g, '$&:');
}
