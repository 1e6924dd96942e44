/**
 * The `Flags` of a key have 64 bits, and a number of JavaScript has 53. So they are a string in the program and a number in the JSON text.
 * The patterns cannot match inside a string, where every quote has a backslash.
 */

const flagsMax = 2n ** 64n - 1n;

/** Apply it to JSON before `JSON.parse`. */
export function quoteFlags(json: string): string {
  return json.replace(/("flags"\s*:\s*)(0|[1-9]\d*)(?=\s*[,}])/gi, '$1"$2"');
}

/** Apply it to the result of `JSON.stringify`. */
export function unquoteFlags(json: string): string {
  return json.replace(/("flags": ?)"(\d+)"/gi, '$1$2');
}

/** An unsigned 64-bit number without its leading zeros; null if the text is none. */
export function parseUint64(text: string): string | null {
  const digits = /^0*(\d{1,20})$/.exec(text)?.[1];
  return digits !== undefined && BigInt(digits) <= flagsMax ? digits : null;
}
