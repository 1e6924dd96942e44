/** Converts the values of SNMP to text and numbers. */
import { isUtf8 } from 'node:buffer';
import type { Varbind } from 'net-snmp';

export interface SnmpValue {
  /**
   * The value as text, for the output and for comparisons. Binary data is written in hex, such as `00:1b:ff`.
   */
  readonly text: string;
  /**
   * The value as a number, even if the device sent it as a text such as `0.75` or `24 C`. Null if it is not
   * numeric.
   */
  readonly number: number | null;
  /** The word after the number, such as `C` in `24 C`. Missing if there is none. */
  readonly unit?: string | undefined;
}

const opaque = 0x44;
const counter64 = 0x46;

/**
 * A number at the start of a text, followed by nothing or by a unit, as in `24 C` or `93.99%`. Texts such as
 * `1.2.3`, `12:30`, `0x1F` and `1 200 rpm` do not match, because their first digits are not their value.
 */
const leadingNumber =
  /^([-+]?\d+(?:\.\d+)?(?:e[-+]\d{1,2})?)(?:$|\s+([%°(\p{L}]\S*)|(?!x)([%°\p{L}][^\s\d:]*)(?:\s|$))/iu;

/**
 * Decodes one SNMP value. Returns null if the device has no such value, or does not allow reading it. `21,5`
 * is a number only with `hasDecimalComma`, because a comma can also separate thousands.
 */
export function decodeValue({ type, value }: Varbind, hasDecimalComma = false): SnmpValue | null {
  if (value === null) return null;
  const text = Buffer.isBuffer(value) ? textOfBytes(type, value) : String(value);
  const parts = leadingNumber.exec(hasDecimalComma ? text.replace(/(?<=\d),(?=\d)/, '.') : text);
  return { text, number: parts && Number(parts[1]), unit: parts?.[2] ?? parts?.[3] };
}

function textOfBytes(type: number, bytes: Buffer): string {
  const hex = bytes.toString('hex');
  if (type === counter64) return String(BigInt(`0x0${hex}`));
  // Net-SNMP sends floating-point numbers wrapped in the Opaque type.
  if (type === opaque && /^9f7804.{8}$/.test(hex)) return String(Number(bytes.readFloatBE(3).toPrecision(7)));
  if (type === opaque && /^9f7908.{16}$/.test(hex)) return String(bytes.readDoubleBE(3));
  // Older thermometers send the degree sign in ISO-8859-1.
  const isLatin1 = /^[ -~]+\xb0 ?[CF][ -~]*\0*$/.test(bytes.toString('latin1'));
  // Some devices end a text with a zero byte, or pad it with zero bytes to a fixed length.
  const text = bytes.toString(isLatin1 ? 'latin1' : 'utf8').replace(/(?<=[^\0\s])\s*\0+$/, '');
  const isText = (isLatin1 || isUtf8(bytes)) && !/[^\P{Cc}\t\r\n]/u.test(text);
  return isText ? text.trim() : hex.replace(/..(?!$)/g, '$&:');
}
