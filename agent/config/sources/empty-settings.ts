/**
 * Treats "" as "not set" for some keys, because generated Consul files often write unused settings that way.
 */
import { type Path, plainAt, type SourceObject, without } from './source-tree.ts';

const tlsFileKeys = ['ca_file', 'ca_path', 'cert_file', 'key_file'];
const optional: readonly Path[] = [
  ...['encrypt', 'node_id', 'node_name', 'alt_domain'].map((key) => [key]),
  ...['defaults', 'internal_rpc', 'https'].flatMap((block) => tlsFileKeys.map((key) => ['tls', block, key])),
];

/**
 * Removes the optional settings whose value is "". Call it before `${env:…}` and `${file:…}` references are
 * resolved. Otherwise an empty variable or file in `encrypt` would count as "not set" and turn encryption
 * off.
 */
export function withoutEmptySettings(settings: SourceObject): SourceObject {
  const empty = optional.filter((path) => plainAt(settings, path) === '');
  return empty.length === 0 ? settings : without(settings, empty);
}
