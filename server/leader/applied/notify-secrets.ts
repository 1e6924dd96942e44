/**
 * Hides the secrets of applied receivers and of the heartbeat, and puts them back when an exported file is
 * applied.
 */
import { randomBytes } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { isRecord } from '../../../proto/encoding/type-guards.ts';
import { hiddenValue, plainValueAt } from '../../../proto/schema/notify/applied.ts';
import type { NotifySettings } from '../../../proto/schema/notify/settings.ts';
import type { Uncompared } from '../../../proto/schema/rpc/applied.ts';
import { isSecretName } from '../../../proto/secrets/secrecy.ts';
import { hideInCheck } from '../../../proto/secrets/shown.ts';
import { formatPath, type Path } from '../../../proto/wording/key-path.ts';
import { markChanged } from './target-secrets.ts';

/**
 * The keys whose values are shown. All others are hidden unless `isPublic` knows their place, so that the secret
 * of a future receiver type is safe too.
 */
const publicKey =
  /^(?:name|type|default|repeat|timeout|interval|tls(?:_\w+)?|labels|channel|username|server|from|to|hello|chat_id|message_thread_id|args\.0)$/i;
/** The keys that have no influence on which host or program gets the secrets of a receiver. */
const harmlessKey =
  /^(?:default|repeat|timeout|interval|labels|channel|username|from|to|hello|chat_id|message_thread_id|body|secret|password|token|routing_key)$/;
const onlyReference = /^\$\{(?:env|file):[^}]*\}$/;

/**
 * Judges a header, a variable, an argument or the body like that of a check, but as a whole. Any URL may be that
 * of the receiver. `previous` is the argument before.
 */
function isPublic(value: unknown, [key, name]: Path, previous: unknown): boolean {
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  if (text === undefined || text.includes('://') || text.includes('(hidden')) return false;
  const isShown = (check: object) => isDeepStrictEqual(hideInCheck(check), check);
  if (key === 'body') return isShown({ body: text });
  if (name === undefined || typeof value !== 'string') return false;
  if (key === 'args') return hideInCheck({ args: ['', previous, text] }).args[2] === text;
  return (
    (key === 'headers' || key === 'env') && isShown({ [key === 'env' ? key : 'header']: { [name]: text } })
  );
}

/** Returns a copy of a receiver or of the heartbeat in which `replace` has replaced each secret. */
function mapSecrets(
  value: unknown,
  replace: (secret: unknown, path: Path) => unknown,
  path: Path = [],
  previous?: unknown,
): unknown {
  if (publicKey.test(path.join('.')) || isPublic(value, path, previous)) return value;
  if (path.length < 2 && path[0] !== 'body') {
    if (Array.isArray(value))
      return value.map((item, index) => mapSecrets(item, replace, [...path, index], value[index - 1]));
    if (isRecord(value))
      return Object.fromEntries(
        Object.entries(value).map(([key, item]) => [key, mapSecrets(item, replace, [...path, key])]),
      );
  }
  return typeof value === 'string' && onlyReference.test(value) ? value : replace(value, path);
}

/**
 * Hides the secrets of a receiver or of the heartbeat. A secret that has another value in `before` is marked
 * as changed.
 */
export function hideSecrets(destination: unknown, before?: unknown): unknown {
  return markChanged(
    mapSecrets(destination, () => hiddenValue),
    before,
    destination,
  );
}

/**
 * Returns a reviewer's `notify` in which no answer can depend on a written secret. The stored secret takes its
 * place. If there is none, a destination is changed, because an equal one would count as a renamed receiver.
 */
export function withoutGuesses(given: unknown, stored: NotifySettings) {
  const uncompared: Uncompared[] = [];
  const replace = (kind: Uncompared['kind'], name: string, destination: unknown, before: unknown) => {
    const keys: string[] = [];
    const replaced = mapSecrets(destination, (value, path) => {
      if (typeof value === 'string' && value.includes('(hidden')) return value;
      const secret = plainValueAt(before, path);
      if (
        secret !== undefined &&
        !onlyReference.test(String(secret)) &&
        isInPlace(path, destination, before)
      ) {
        keys.push(formatPath(path));
        return secret;
      }
      if (typeof value !== 'string' || !/^(?:urls?|args|routing_key)$/.test(`${path[0]}`)) return value;
      const salt = randomBytes(16).toString('hex');
      return path[0] === 'routing_key' ? salt : `${value}/${salt}`;
    });
    if (keys.length > 0) uncompared.push({ kind, name, keys });
    return replaced;
  };
  const { receivers, heartbeat } = Object(given);
  const ofReceiver = (receiver: unknown) => {
    const name = plainValueAt(receiver, ['name']);
    return isRecord(receiver)
      ? replace(
          'receivers',
          `${name}`,
          receiver,
          stored.receivers?.find((each) => each.name === name),
        )
      : receiver;
  };
  const block = isRecord(given)
    ? {
        ...given,
        ...(Array.isArray(receivers) && { receivers: receivers.map(ofReceiver) }),
        ...(isRecord(heartbeat) && {
          heartbeat: replace('notify', 'heartbeat', heartbeat, stored.heartbeat),
        }),
      }
    : given;
  return { source: JSON.stringify(block ?? null), uncompared };
}

/**
 * Whether the stored value may take this place. After another option than before, the secret of `--pin 1234` would
 * be shown. A word that is hidden too is replaced by the stored one, but only if it is in its place as well.
 */
function isInPlace(path: Path, given: unknown, stored: unknown): boolean {
  const [key, at] = path;
  if (key !== 'args' || typeof at !== 'number') return true;
  const [shown, before] = [given, stored].map((each) => [Object(hideSecrets(each)).args].flat());
  if (shown![at] !== before![at]) return false;
  if (shown![at - 1] === hiddenValue) return isInPlace([key, at - 1], given, stored);
  // A limit, a host or a path says nothing about the argument after it, so it may change.
  const nameOf = (word: string) => (/^-|^\(hidden/.test(word) || isSecretName(word) ? word : '');
  return nameOf(`${shown![at - 1]}`) === nameOf(`${before![at - 1]}`);
}

/** Returns the applied block as `rollcall export` prints it. `defaults` get the default routes. */
export function exportedNotify(block: NotifySettings, defaults: readonly string[] = []): object {
  const { heartbeat } = block;
  // A new cluster gives the default routes to the first receiver, so that must not be a customer's.
  const rankOf = ({ name, default: key }: { name: string; default?: boolean | undefined }) =>
    Number(key !== undefined || !defaults.includes(name));
  const receivers = block.receivers?.toSorted((a, b) => rankOf(a) - rankOf(b));
  return {
    ...block,
    ...(receivers && { receivers: receivers.map((receiver) => hideSecrets(receiver)) }),
    ...(heartbeat && { heartbeat: hideSecrets(heartbeat) }),
  };
}

/**
 * Replaces each `(hidden)` in a receiver or the heartbeat with its stored value. Throws the result of
 * `invalid` if no value is stored, or if the secret would go to another host or program, where the author
 * could read it. In the latter case, `path` is the changed key, and `kept` has the paths of the secrets.
 */
export function withStoredSecrets(
  given: unknown,
  stored: unknown,
  invalid: (path: Path, text: string, kept?: readonly Path[]) => Error,
): unknown {
  const kept: Path[] = [];
  const filled = mapSecrets(given, (value, path) => {
    if (typeof value !== 'string' || !/\(hidden(?:, changed)?\)/.test(value)) return value;
    if (value !== hiddenValue) throw invalid(path, 'a part of this value is hidden: write the real value');
    const secret = plainValueAt(stored, path);
    if (secret === undefined)
      throw invalid(
        path,
        `${hiddenValue} keeps a stored secret, but this cluster has none under this name: write the real value`,
      );
    kept.push(path);
    return secret;
  });
  if (kept.length === 0) return filled;
  const changed = Object.keys({ ...Object(stored), ...Object(filled) }).find(
    (key) =>
      !harmlessKey.test(key) && !isDeepStrictEqual(plainValueAt(stored, [key]), plainValueAt(filled, [key])),
  );
  if (changed === undefined) return filled;
  throw invalid(
    [changed],
    `this change could send a stored secret to somebody else, so write the real value of ${kept.map((path) => formatPath(path)).join(' and ')} too`,
    kept,
  );
}
