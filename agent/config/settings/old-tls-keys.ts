/**
 * Top-level TLS keys of Consul before 1.12, which most public configurations still use. They set the
 * corresponding keys of the `tls` block. Within one file, the key in the `tls` block wins.
 */
import {
  formatPath,
  map,
  mapValues,
  type Path,
  type SourceEntry,
  type SourceNode,
  type SourceObject,
  withKey,
  withPath,
} from '../sources/source-tree.ts';

const newPaths: Readonly<Record<string, readonly [block: string, key: string]>> = {
  ca_file: ['defaults', 'ca_file'],
  ca_path: ['defaults', 'ca_path'],
  cert_file: ['defaults', 'cert_file'],
  key_file: ['defaults', 'key_file'],
  tls_cipher_suites: ['defaults', 'tls_cipher_suites'],
  tls_min_version: ['defaults', 'tls_min_version'],
  verify_incoming: ['defaults', 'verify_incoming'],
  verify_incoming_https: ['https', 'verify_incoming'],
  verify_incoming_rpc: ['internal_rpc', 'verify_incoming'],
  verify_outgoing: ['defaults', 'verify_outgoing'],
  verify_server_hostname: ['internal_rpc', 'verify_server_hostname'],
};

export const oldTlsKeys: readonly string[] = Object.keys(newPaths);

/** Returns the current name of an old key, such as `tls.defaults.ca_file` for `ca_file`. */
export function newNameOf(oldKey: string): string {
  return formatPath(['tls', ...newPaths[oldKey]!]);
}

/** Moves Consul's old top-level TLS keys into the `tls` block. Error messages still name the old key. */
export function withoutOldTlsKeys(file: SourceObject): SourceObject {
  return oldTlsKeys.reduce((moved, key) => {
    const entry = moved.entries.get(key);
    if (entry === undefined) return moved;
    const rest = mapValues(moved, (value, name) => (name === key ? null : value));
    return withDefault(rest, ['tls', ...newPaths[key]!], {
      ...entry,
      value: withPath(entry.value, [key]),
    });
  }, file);
}

/**
 * Returns the tree with `entry` at `path`, unless a value is already set there. If a parent key is not a map,
 * the tree stays as it is, and the schema reports the error later.
 */
function withDefault(tree: SourceObject, path: Path, entry: SourceEntry): SourceObject {
  const [key, ...rest] = path as readonly string[];
  const found = tree.entries.get(key!);
  if (rest.length === 0) return found === undefined ? withKey(tree, key!, entry.value, entry.keyAt) : tree;
  const inner: SourceNode = found?.value ?? map([], entry.keyAt);
  if (inner.kind !== 'map') return tree;
  return withKey(tree, key!, withDefault(inner, rest, entry), found?.keyAt ?? entry.keyAt);
}
