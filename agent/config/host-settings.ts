/** Adapts the configuration files in a backup to the host on which they are restored. */
import { isIP } from 'node:net';
import { extname } from 'node:path';
import { parseDocument } from 'yaml';
import { isRecord } from '../../proto/encoding/type-guards.ts';
import { isUnspecified } from '../../proto/parse/address.ts';
import { Problems } from './problems.ts';
import { type AgentFlags, flagLayer } from './sources/flags.ts';
import type { HostFacts } from './sources/host-addresses.ts';
import { parseConfigText } from './sources/parse.ts';
import { toPlain } from './sources/source-tree.ts';

/** The settings that identify the old server. */
const identityKeys = ['node_name', 'node_id', 'data_dir'];
const addressKeys = ['bind_addr', 'advertise_addr', 'client_addr'];

/**
 * Removes the settings that were true only for the old server from a configuration file: its name, id and
 * data directory, the IP addresses that this host does not have, and whatever `flags` set anew. Returns the
 * new text, and each removed setting as `key: value`.
 */
export function withoutHostSettings(
  { path, text }: { readonly path: string; readonly text: string },
  flags: AgentFlags,
  { addresses }: Pick<HostFacts, 'addresses'>,
): { readonly text: string; readonly removed: readonly string[] } {
  const tree = parseConfigText(path, text, new Problems());
  if (tree === undefined) return { text, removed: [] };
  const settings = toPlain(tree) as Record<string, unknown>;
  const ofFlags = toPlain(flagLayer(flags)) as Record<string, unknown>;
  const isForeign = (word: string) =>
    isIP(word) !== 0 &&
    !isUnspecified(word) &&
    !word.startsWith('127.') &&
    !addresses.some(({ address }) => address === word);
  const keys = Object.keys(settings).filter(
    (key) =>
      identityKeys.includes(key) ||
      (key in ofFlags && key !== 'ports') ||
      (addressKeys.includes(key) && String(settings[key]).split(/[ ,]+/).some(isForeign)),
  );
  if (keys.length === 0) return { text, removed: [] };
  const removed = keys.map((key) => `${key}: ${String(settings[key])}`);
  return { text: withoutKeys(path, text, keys), removed };
}

function withoutKeys(path: string, text: string, keys: readonly string[]): string {
  if (extname(path) === '.hcl')
    return text.replace(new RegExp(`^"?(${keys.join('|')})"?\\s*=.*\\n?`, 'gm'), '');
  // JSON is valid YAML, so the same parser reads both.
  const document = parseDocument(text, { uniqueKeys: false });
  for (const key of keys) document.delete(key);
  if (extname(path) !== '.json') return document.toString({ lineWidth: 0 });
  const rest: unknown = document.toJS();
  return `${JSON.stringify(isRecord(rest) ? rest : {}, null, 2)}\n`;
}
