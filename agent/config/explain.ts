/** The merged configuration, value by value, with the source of each value. */
import { hideUrlPasswords } from '../../proto/secrets/redact.ts';
import { hidden } from '../../proto/secrets/secrecy.ts';
import { hideInSetting } from '../../proto/secrets/shown.ts';
import type { FileKey } from './setting.ts';
import { allKeys } from './settings/index.ts';
import {
  formatPath,
  formatPlace,
  type Path,
  type Scalar,
  type SourceNode,
  type SourceObject,
} from './sources/source-tree.ts';
import { checkDefaults, unsetKeys } from './unset-keys.ts';

export interface Explained {
  /** Path of the value, such as `ports.http` or `checks[0].interval`. */
  readonly key: string;
  readonly value: Scalar;
  /** Where the value came from, such as `web.yaml:3:9`, `--http-port` or `default`. */
  readonly from: string;
}

/**
 * Maps each configuration key to whether its value is wholly or partly secret. Secrets are masked, because a
 * person who may see the configuration may not be allowed to see its secrets.
 */
const marks = new Map(allKeys.map(({ key, secret }) => [key, secret]));
/**
 * Names of keys, headers and variables whose values are hidden inside a setting that is only partly secret.
 */
const credentialName =
  /^(authorization|encrypt|password|routing_key|secret|snmp_?(community|(auth|priv)_?password)|tokens?|x-consul-token)$/i;

/** Keys that were expanded into the definitions and have no effect themselves. */
const expandedKeys = new Set(['defaults', 'templates']);

/**
 * Lists every value of the configuration, including defaults. The result is sorted by key, but list items
 * keep their order.
 */
export function explain(tree: SourceObject): readonly Explained[] {
  const given = rows(tree, [], undefined).filter(({ key }) => !expandedKeys.has(topOf(key)));
  const unset = unsetKeys(tree).map(({ path, value, from }) => ({ key: formatPath(path), value, from }));
  return [...given, ...unset].sort((a, b) => {
    const inList = a.key.includes('[') || b.key.includes('[');
    return inList && topOf(a.key) === topOf(b.key) ? 0 : a.key < b.key ? -1 : 1;
  });
}

function topOf(key: string): string {
  return key.split(/[.[]/, 1)[0]!;
}

/** `previous` is the item before this one in a list. */
function rows(
  located: SourceNode,
  path: Path,
  secret: FileKey['secret'],
  previous?: SourceNode,
): Explained[] {
  switch (located.kind) {
    case 'scalar': {
      const hide = located.secrets !== undefined || (secret === 'all' && located.value !== null);
      const text = String(located.value);
      const shown = withoutSecrets(text, path, previous?.kind === 'scalar' ? String(previous.value) : '');
      const value = hide ? hidden : shown === text || located.value === null ? located.value : shown;
      return [{ key: formatPath(path), value, from: formatPlace(located.at) }];
    }
    case 'list':
      return located.items.flatMap((item, index) =>
        rows(item, [...path, index], secret, located.items[index - 1]),
      );
    case 'map': {
      const given = [...located.entries].map(([key, { value }]) => ({
        key,
        rows: rows(value, [...path, key], markOf([...path, key], secret)),
      }));
      const unset = (isCheck(path) ? checkDefaults(located) : []).map(([key, value]) => ({
        key,
        rows: [{ key: formatPath([...path, key]), value, from: 'default' }],
      }));
      return [...given, ...unset].sort((a, b) => (a.key < b.key ? -1 : 1)).flatMap((each) => each.rows);
    }
  }
}

/**
 * Returns whether the value at `path` is wholly secret, partly secret or not secret. `outer` is the same
 * answer for the map that contains the value.
 */
function markOf(path: Path, outer: FileKey['secret']): FileKey['secret'] {
  if (outer === undefined) return marks.get(formatPath(path));
  return credentialName.test(String(path.at(-1))) ? 'all' : outer;
}

/**
 * Hides what may be a secret in a check or watch, and passwords in other URLs. In the URLs of notification receivers it hides the whole path, which often
 * contains a token. In a URL of Apprise, even the host can be a token.
 */
function withoutSecrets(text: string, [top, ...path]: Path, previous: string): string {
  if (top === 'notify' && /^urls?$/.test(String(path.findLast((step) => typeof step === 'string')))) {
    if (!/^https?:/i.test(text)) return hidden;
    return text.replace(/^(https?:\/\/)(?:[^/]*@)?([^/]*)\/.+$/i, `$1$2/${hidden}`);
  }
  const [key = '', parent = ''] = path.filter((step) => typeof step === 'string').reverse();
  if (!['checks', 'services', 'watches'].includes(String(top))) return hideUrlPasswords(text);
  if (/^(?:header|env)$/i.test(parent)) return Object(hideInSetting(parent, { [key]: text }))[key];
  if (/args$/i.test(key) && path.at(-1) !== 0) return Object(hideInSetting(key, ['', previous, text]))[2];
  return hideUrlPasswords(
    String(hideInSetting(parent === 'http_handler_config' && key === 'path' ? 'http' : key, text)),
  );
}

/**
 * Whether `path` points to a check definition, such as `checks[0]`, `services[0].check` or
 * `services[0].checks[1]`.
 */
function isCheck(path: Path): boolean {
  const names = path.filter((step) => typeof step === 'string').map((step) => step.toLowerCase());
  const last = path.at(-1);
  if (names.length === 1) return names[0] === 'checks' && typeof last === 'number';
  if (names.length !== 2 || names[0] !== 'services') return false;
  return typeof last === 'number' ? names[1] === 'checks' : names[1] === 'check';
}
