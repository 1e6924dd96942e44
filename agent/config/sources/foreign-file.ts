/** Recognizes files that are not configuration, so that one error says so instead of one per key. */
import { fleetKinds } from '../../../proto/schema/constants.ts';
import { suggest } from '../../../proto/text/suggest.ts';
import type { SourceObject } from './source-tree.ts';

/** Keys that a check has and a service has not. */
const checkKeys =
  /^(args|script|http|tcp|udp|grpc|ttl|interval|alias_?(node|service)|docker_?container_?id)$/;

/** Keys that a configuration and a service have. */
const sharedKeys = /^(checks?|token)$/;

interface ForeignFile {
  readonly message: string;
  /** It has no key of a configuration, so it can be skipped. */
  readonly isUnrelated: boolean;
}

/**
 * What is wrong with a file whose top-level keys are not those of a configuration (`known`), or null. Null also
 * if most of the keys may be typing errors.
 */
export function describeForeignFile(file: SourceObject, known: ReadonlySet<string>): ForeignFile | null {
  const keys = [...file.entries.keys()].map((key) => key.toLowerCase());
  const applied = fleetKinds.find((kind) => keys.includes(kind));
  if (applied !== undefined) {
    return {
      message: `${applied} are not configuration of an agent: put them into a file for \`rollcall apply\``,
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
  const message = `this is not a configuration file: it has keys such as "${[...file.entries.keys()][0]}"`;
  return { message, isUnrelated: !keys.some((key) => known.has(key)) };
}

/**
 * Whether a text that cannot be parsed belongs to another program. Its structure is unknown, so one word of a configuration anywhere in it is
 * enough for false. Kubernetes has such words too (`ports`), so in a manifest only the words at the start of a line count.
 */
export function isForeignText(text: string, known: ReadonlySet<string>): boolean {
  const lower = text.toLowerCase().replace(/^[ \t]*(#|\/\/).*/gm, '');
  const [, firstKey] = /^\W*(\w+)"?[ \t]*(?:[:={]|"\w)/.exec(lower) ?? [];
  const isManifest = /^apiVersion:/m.test(text) && /^kind:/m.test(text);
  if (!isManifest && (firstKey === undefined || suggest(firstKey, known) !== undefined)) return false;
  const words = lower.match(isManifest ? /^\w+/gm : /\w+/g) ?? [];
  return !words.some((word) => known.has(word) || word === 'name' || checkKeys.test(word));
}
