/** Default settings, with the keys of a configuration file. Files override them, and flags override files. */
import { allKeys } from './settings/index.ts';
import { mergeLayers } from './sources/merge.ts';
import { fromPlain, type Place, placeOfSource, type SourceObject } from './sources/source-tree.ts';

export const defaultPlace = placeOfSource('default');
const devPlace = placeOfSource('--dev');

export function defaultLayer(): SourceObject {
  return layerOf('default', defaultPlace);
}

/** The defaults of `--dev`: a cluster of one server on this host, for trying things out. */
export function devLayer(): SourceObject {
  return layerOf('devDefault', devPlace);
}

function layerOf(kind: 'default' | 'devDefault', at: Place): SourceObject {
  const nested = allKeys
    .filter((each) => each[kind] !== undefined)
    .map((each) => each.key.split('.').reduceRight((inner, name) => ({ [name]: inner }), each[kind]));
  return mergeLayers(nested.map((each) => fromPlain(each, at) as SourceObject));
}
