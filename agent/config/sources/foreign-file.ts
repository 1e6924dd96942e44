/**
 * Recognizes files that are not an agent's configuration, so that the loader reports one error for the whole
 * file instead of one per key.
 */
import { definitionKinds } from '../../../proto/schema/constants.ts';
import { suggest } from '../../../proto/wording/suggest.ts';
import { explainUnknownKey } from '../../../proto/wording/unknown-key.ts';
import { withoutCommentLines } from './comment-lines.ts';
import type { SourceObject } from './source-tree.ts';

/** Keys that occur in a check definition but not in a service definition. */
const checkKeys =
  /^(args|script|http|tcp|udp|grpc|ttl|interval|alias_?(node|service)|docker_?container_?id)$/;

/** Keys that occur both at the top of a configuration file and in a service definition. */
const sharedKeys = /^(checks?|token)$/;

interface ForeignFile {
  readonly message: string;
  /** True if the file has no configuration key at all, so that it can be skipped. */
  readonly isUnrelated: boolean;
}

/**
 * Explains why a file is not an agent configuration, judging by its top-level keys. `known` is the set of
 * valid keys. Returns null if the file looks like a configuration, even one whose keys are mostly typos.
 */
export function describeForeignFile(file: SourceObject, known: ReadonlySet<string>): ForeignFile | null {
  const keys = [...file.entries.keys()].map((key) => key.toLowerCase());
  const applied = definitionKinds.find((kind) => keys.includes(kind));
  if (applied !== undefined) {
    return {
      message: `${applied} are not configuration of an agent: put them into a file for \`rollcall apply\`, outside the agent's folder, and validate that file without the files of an agent`,
      isUnrelated: false,
    };
  }
  if (keys.some((key) => known.has(key) && !sharedKeys.test(key))) return null;
  if (keys.includes('name')) {
    const key = keys.some((name) => checkKeys.test(name)) ? 'check' : 'service';
    const message = `this is a ${key} as in a request to the HTTP API: in a file, put it under the key "${key}"`;
    return { message, isUnrelated: false };
  }
  const foreign = keys.filter((key) => !known.has(key) && suggest(key, known) === undefined);
  if (foreign.length * 2 <= keys.length) return null;
  const first = [...file.entries.keys()][0]!;
  const advice = explainUnknownKey(first, [...known]);
  const hint =
    advice.meant === undefined || advice.suggestion !== undefined ? '' : `, which ${advice.message}`;
  const message = `this is not a configuration file: it has keys such as "${first}"${hint}`;
  return { message, isUnrelated: !keys.some((key) => known.has(key)) };
}

/**
 * Guesses whether a file that cannot be parsed belongs to another program. The guess is cautious: if a
 * rollcall configuration key appears anywhere in the text, the file counts as rollcall's. Kubernetes
 * manifests contain such words too (`ports`), so in a manifest only words at the start of a line count.
 */
export function isForeignText(text: string, known: ReadonlySet<string>): boolean {
  const lower = withoutCommentLines(text).toLowerCase();
  const [, firstKey] = /^\W*(\w+)"?[ \t]*(?:[:={]|"\w)/.exec(lower) ?? [];
  const isManifest = /^apiVersion:/m.test(text) && /^kind:/m.test(text);
  if (!isManifest && (firstKey === undefined || suggest(firstKey, known) !== undefined)) return false;
  const words = lower.match(isManifest ? /^\w+/gm : /\w+/g) ?? [];
  return !words.some((word) => known.has(word) || word === 'name' || checkKeys.test(word));
}
