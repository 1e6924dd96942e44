/**
 * Limits of single values in the catalog. Lengths are in characters (UTF-16 code units). Agents and servers use the same numbers, so
 * the servers accept whatever an agent has accepted. A name that is too long is refused. A text for people is shortened instead,
 * because a failure must be reported whatever its output is.
 */

/** Of a node, a service or a check, and of an id, an address or a key of a map that a user chooses. */
export const nameLengthMax = 512;
/** Ids and names of checks can be made from those of their service, such as `service:ID:2`. */
export const checkIdLengthMax = 1_024;
/** Of an output, and of notes. The default output of 4 KiB fits, with the sentence that its check type adds. */
export const textLengthMax = 8_192;
export const tagsMax = 256;
/** Of a tag or a value of metadata. Programs such as Traefik keep their routing rules in tags. */
export const tagLengthMax = 4_096;
/** Keys of one map, such as the metadata or the tagged addresses. */
export const mapKeysMax = 256;
/** The end of the year 9999 in Unix milliseconds. Later times have no form in RFC 3339. */
export const unixMsMax = 253_402_300_799_999;

const cutMark = '\n... cut ...\n';

/** Returns at most `lengthMax` characters: the start of the text, which usually names the problem, a mark, and its end. */
export function cutToLength(text: string, lengthMax = textLengthMax): string {
  if (text.length <= lengthMax) return text;
  const half = Math.floor((lengthMax - cutMark.length) / 2);
  // Half of a surrogate pair has no form in UTF-8.
  const start = text.slice(0, half).replace(/[\ud800-\udbff]$/, '');
  const end = text.slice(-half).replace(/^[\udc00-\udfff]/, '');
  return start + cutMark + end;
}
