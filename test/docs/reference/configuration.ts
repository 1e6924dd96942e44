/** The pages about configuration files, from their JSON Schema and the defaults of the agent. */
import { z } from 'zod';
import { schemaOf } from '../../../agent/cli/commands/schema.ts';
import { defaultLayer } from '../../../agent/config/defaults.ts';
import { toPlain, valueAt } from '../../../agent/config/sources/source-tree.ts';
import { checkTypeSchemas } from '../../../proto/schema/definitions/check-types.ts';
import { code, page } from './markdown.ts';
import { type Key, keyList, keysOf, type Schema } from './schema-keys.ts';

const schema: Schema = schemaOf('config');
const topKeyOf = ({ path }: Key) => path.split(/[.[]/)[0]!;

export function configurationPage(): string {
  const all = keysOf(schema);
  const olderNames = all.filter(({ description }) => description.startsWith('Older name of '));
  const keys = all.filter((key) => !olderNames.includes(key) && !repeatsTlsDefault(key, all));
  const inside = (block: Key) => keys.filter((key) => key !== block && topKeyOf(key) === block.path);
  const topKeys = keys.filter((key) => key.path === topKeyOf(key));
  const blocks = topKeys.filter((key) => inside(key).length > 0);
  return page(
    'Configuration keys',
    `\`rollcall agent --config PATH\` reads one file, or all YAML, JSON and HCL files of a folder in the order of their names. If two files set the same
key, the later file wins, except that lists are concatenated. Options on the command line override all files.`,
    `Write durations as strings such as \`500ms\`, \`30s\` or \`1h30m\`. To keep a secret out of the configuration, write \`\${env:NAME}\` for the value
of an environment variable, or \`\${file:/path}\` for the content of a file. If a check cannot read such a file, the agent still starts, and that
check is a warning, which the default routes send at once. The agent reloads as soon as it can read the file. Until then,
\`reload\` and \`validate\` refuse the configuration.`,
    `After a change, \`rollcall validate PATH\` checks the files, and \`rollcall reload\` makes the running agent read them again. If a changed key takes
effect only after a restart, \`rollcall reload\` names that key. \`rollcall doctor\` and \`rollcall check run\` name the files that have changed since.
The keys of [checks and services](checks.md) have their own page.`,
    `Blocks: ${blocks.map(({ path }) => `[${path}](#${path})`).join(' · ')}`,
    '## Single keys',
    listWithDefaults(topKeys.filter((key) => !blocks.includes(key))),
    `Consul's older names of keys work too: ${olderNames.map(({ path }) => code(path)).join(', ')}.`,
    ...blocks.flatMap((block) => [`## ${block.path}`, block.description, ...contentOf(block, inside(block))]),
  );
}

/** The rows of `tls.internal_rpc` and `tls.https` say that these blocks have the keys of `tls.defaults`. */
function repeatsTlsDefault({ path, description }: Key, all: readonly Key[]): boolean {
  const inDefaults = path.replace(/^tls\.(internal_rpc|https)\./, 'tls.defaults.');
  return inDefaults !== path && all.some((key) => key.path === inDefaults && key.description === description);
}

function contentOf(block: Key, keys: readonly Key[]): string[] {
  const names = (prefix: string) =>
    keys
      .filter(({ path }) => path.startsWith(prefix))
      .map(({ path }) => code(path.slice(prefix.length)))
      .join(', ');
  if (block.path === 'defaults')
    return [
      `\`defaults.check\` takes these [keys of a check](checks.md#checks): ${names('defaults.check.')}.`,
    ];
  const variants = [...new Set(keys.flatMap(({ only }) => only ?? []))];
  return [
    listWithDefaults(keys.filter(({ only }) => only === undefined)),
    ...variants.flatMap((variant) => [`${variant}:`, keyList(keys.filter(({ only }) => only === variant))]),
  ];
}

function listWithDefaults(keys: readonly Key[]): string {
  return keyList(
    keys.map((key) => {
      const value = valueAt(defaultLayer(), key.path.split('.'));
      return value === undefined || key.type === 'map' ? key : { ...key, default: code(toPlain(value)) };
    }),
  );
}

export function checksPage(): string {
  const { check = {}, service = {} } = schema.$defs ?? {};
  const isCommon = (key: Key) => checkTypeSchemas.every(({ keys }) => !(topKeyOf(key) in keys));
  const firstTypeOf = new Map<string, string>();
  return page(
    'Checks and services',
    'This page lists the keys that you can use under `checks:` and `services:` in a [configuration file](configuration.md). The folder [examples/checks](../../examples/checks/) has complete examples.',
    `Check types: ${checkTypeSchemas.map(({ type }) => `[${type}](#${type})`).join(' · ')}`,
    '## Checks',
    'These keys apply to every type of check. The key with the name of a type, such as `http`, selects that type.',
    ...ownAndShared('checks', keysOf(check).filter(isCommon), firstTypeOf),
    ...checkTypeSchemas.flatMap(({ type, chosenBy, keys }) => [
      `### ${type}`,
      ...(chosenBy.some((key: string) => key === type)
        ? []
        : [`The key ${chosenBy.map(code).join(' or ')} selects this type.`]),
      ...ownAndShared(type, keysOf(z.toJSONSchema(z.object(keys), { io: 'input' }) as Schema), firstTypeOf),
    ]),
    '## Services',
    ...ownAndShared('services', keysOf(service), firstTypeOf),
  );
}

/** A key that an earlier type has with the same meaning is only named, with a link to that type. */
function ownAndShared(type: string, keys: readonly Key[], firstTypeOf: Map<string, string>): string[] {
  const keysByType = new Map<string, Key[]>();
  for (const key of keys) {
    const first = firstTypeOf.get(JSON.stringify(key)) ?? type;
    firstTypeOf.set(JSON.stringify(key), first);
    keysByType.set(first, [...(keysByType.get(first) ?? []), key]);
  }
  const shared = [...keysByType]
    .filter(([first]) => first !== type)
    .map(
      ([first, same]) => `As for [${first}](#${first}): ${same.map(({ path }) => code(path)).join(', ')}.`,
    );
  return [keyList(keysByType.get(type) ?? []), ...shared];
}
