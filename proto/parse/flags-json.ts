/**
 * Converts the `Flags` of a key between JSON and the program. Flags have 64 bits, but a JavaScript number is
 * exact only to 53, so they are a string in the program and a number in JSON text. The regular expressions
 * cannot match inside a JSON string, because every quote there is escaped.
 */

const flagsMax = 2n ** 64n - 1n;

/** Turns the numeric `Flags` values in JSON text into strings. Call it before `JSON.parse`. */
export function quoteFlags(json: string): string {
  return json.replace(/("flags"\s*:\s*)(0|[1-9]\d*)(?=\s*[,}])/gi, '$1"$2"');
}

/** Turns the `Flags` strings in JSON text back into numbers. Call it on the result of `JSON.stringify`. */
export function unquoteFlags(json: string): string {
  return json.replace(/("flags": ?)"(\d+)"/gi, '$1$2');
}

/**
 * Returns the digits of an unsigned 64-bit number without leading zeros, or null if the text is not such a
 * number.
 */
export function parseUint64(text: string): string | null {
  const digits = /^0*(\d{1,20})$/.exec(text)?.[1];
  return digits !== undefined && BigInt(digits) <= flagsMax ? digits : null;
}
