/** Reads the rules of a policy in Consul's language, HCL or JSON. */
import { type Resource, resources, unnamedResources } from '../../../proto/acl/permission.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import type { PolicyRule } from '../../../proto/schema/acl.ts';
import { suggest } from '../../../proto/wording/suggest.ts';
import { Problems } from '../../config/problems.ts';
import { parseConfigText } from '../../config/sources/parse.ts';
import { type Place, type SourceNode, type SourceObject, toPlain } from '../../config/sources/source-tree.ts';

/**
 * Resources that later versions of Consul have but rollcall does not. Rules for them are accepted and
 * ignored.
 */
const ignored = new Set(['identity', 'identity_prefix', 'mesh', 'peering']);
const keys = resources.flatMap((resource) =>
  unnamedResources.has(resource) ? [resource] : [resource, `${resource}_prefix`],
);

const levels: ReadonlyMap<unknown, PolicyRule['access']> = new Map([
  ['deny', 'deny'],
  ['read', 'read'],
  // Consul's `list` level, which only applies to keys, is treated as `read`.
  ['list', 'read'],
  ['write', 'write'],
]);

/**
 * Parses a policy's rules. Throws BAD_REQUEST with the line and column of an error. Unlike Consul, it also
 * rejects an unknown resource, because a rule with a misspelled resource would protect nothing.
 */
export function parseRules(text: string): PolicyRule[] {
  const problems = new Problems();
  const tree = parseConfigText('rules.hcl', text, problems);
  const [problem] = problems.sorted([]);
  if (tree === undefined || problem !== undefined) {
    throw wrong(problem?.at ?? start, problem?.message ?? 'not valid HCL');
  }
  return [...tree.entries].flatMap(([key, { keyAt, value }]) => {
    if (ignored.has(key)) return [];
    if (/^(?:namespace|partition)(?:_prefix)?$/.test(key)) {
      throw wrong(
        keyAt,
        `rollcall has no namespaces or partitions: move the rules out of the "${key}" block`,
      );
    }
    if (!keys.includes(key)) {
      const meant = suggest(key, keys);
      const hint = meant === undefined ? '' : ` (did you mean "${meant}"?)`;
      throw wrong(keyAt, `"${key}" is not a resource${hint}`);
    }
    const resource = key.replace(/_prefix$/, '') as Resource;
    if (unnamedResources.has(resource))
      return [{ resource, name: '', isPrefix: true, access: levelOf(key, value) }];
    return namedBlocks(key, value).map(([name, rule]) => ({
      resource,
      name,
      isPrefix: key.endsWith('_prefix'),
      access: policyOf(key, name, rule),
    }));
  });
}

const start: Place = { file: 'rules.hcl', line: 1, column: 1 };

function wrong({ line, column }: Place, message: string): ExpectedError {
  const text = `Failed to parse ACL rules: At ${line}:${column}: ${message}`;
  return new ExpectedError('BAD_REQUEST', text, { status: 500 });
}

/** Returns the blocks under a key. The parser represents repeated blocks as a list of maps. */
function mapsOf(key: string, value: SourceNode): readonly SourceObject[] {
  if (value.kind === 'map') return [value];
  if (value.kind === 'list') return value.items.flatMap((item) => mapsOf(key, item));
  throw wrong(value.at, `${key} needs a name and a policy: ${key} "web" { policy = "read" }`);
}

function namedBlocks(key: string, value: SourceNode): Array<readonly [name: string, rule: SourceNode]> {
  return mapsOf(key, value).flatMap((blocks) =>
    [...blocks.entries].map(([name, entry]) => [name, entry.value] as const),
  );
}

function policyOf(key: string, name: string, rule: SourceNode): PolicyRule['access'] {
  for (const block of mapsOf(key, rule)) {
    const policy = block.entries.get('policy');
    if (policy !== undefined) return levelOf(key, policy.value);
  }
  throw wrong(rule.at, `${key} ${JSON.stringify(name)} has no policy`);
}

function levelOf(key: string, value: SourceNode): PolicyRule['access'] {
  const level = levels.get(toPlain(value));
  if (level === undefined) {
    throw wrong(value.at, `Invalid ${key} policy: it must be "read", "write" or "deny"`);
  }
  if (key.startsWith('check') && level !== 'write') {
    throw wrong(
      value.at,
      `Invalid ${key} policy: it must be "write"; node and service rules decide who may read a check`,
    );
  }
  if (key === 'oncall' && level !== 'write') {
    throw wrong(
      value.at,
      'Invalid oncall policy: it must be "write"; operator = "read" allows listing silences',
    );
  }
  if (key === 'definitions' && level === 'write')
    throw wrong(
      value.at,
      'Invalid definitions policy: it must be "read"; operator = "write" allows applying',
    );
  if (key === 'editor' && level === 'read')
    throw wrong(value.at, 'Invalid editor policy: it must be "write" or "deny"');
  return level;
}
