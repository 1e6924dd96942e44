/** Writes the keys of `consul-meaning.ts` into the checks of HCL and JSON files, to show or convert these. */
import { consulKeysFor } from '../../../proto/schema/consul-meaning.ts';
import { buildCheck, checkInput } from '../../../proto/schema/definitions/check.ts';
import { decode, nameOf } from '../../../proto/schema/definitions/decode.ts';
import { Problems } from '../problems.ts';
import {
  fromPlain,
  list,
  map,
  mapItems,
  mapValues,
  type SourceNode,
  type SourceObject,
  toPlain,
  valueAt,
  withKey,
} from '../sources/source-tree.ts';
import { expandDefinitions } from './expand.ts';

/** `paths` are the files in Consul's formats. The templates and defaults of `tree` may or may not be expanded. */
export function withConsulKeys(tree: SourceObject, paths: ReadonlySet<string>): SourceObject {
  const shared = mapValues(tree, (value, key) => (key === 'templates' || key === 'defaults' ? value : null));
  return paths.size === 0 ? tree : visit(tree, false);

  function visit(parent: SourceObject, isService: boolean): SourceObject {
    return mapValues(parent, (value, key) => {
      if (/^checks?$/i.test(key)) return eachMap(value, (check) => complete(check, isService));
      return key === 'services' ? eachMap(value, (service) => visit(service, true)) : value;
    });
  }

  function complete(check: SourceObject, isOfService: boolean): SourceObject {
    if (!paths.has(check.at.file)) return check;
    const expanded = expandDefinitions(withKey(shared, 'checks', list([check], check.at)), new Problems());
    const whole = valueAt(expanded, ['checks', 0]);
    if (whole?.kind !== 'map') return check;
    // Errors are reported when the check is read.
    const decoded = decode(checkInput, toPlain(whole));
    const definition =
      decoded.raw && buildCheck(decoded.raw, [], decoded, null, { errors: [], warnings: [] });
    if (!definition) return check;
    // A key whose value is null counts as absent.
    const given = [...whole.entries].flatMap(([key, { value }]) =>
      toPlain(value) === null ? [] : nameOf(checkInput.shape, key),
    );
    const keys = consulKeysFor(isOfService ? { ...definition, serviceId: 'enclosing' } : definition);
    const missing = Object.entries(keys).filter(([key]) => !given.includes(key));
    const added = fromPlain(Object.fromEntries(missing), check.at) as SourceObject;
    const kept = [...check.entries].filter(
      ([key]) => !added.entries.has(nameOf(checkInput.shape, key) ?? key),
    );
    return map([...kept, ...added.entries], check.at);
  }
}

function eachMap(node: SourceNode, change: (item: SourceObject) => SourceObject): SourceNode {
  if (node.kind === 'list') return mapItems(node, (item) => eachMap(item, change));
  return node.kind === 'map' ? change(node) : node;
}
