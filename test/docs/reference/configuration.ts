/** The pages about configuration files, from their JSON Schema and the defaults of the agent. */
import { z } from 'zod';
import { schemaOf } from '../../../agent/cli/commands/schema.ts';
import { defaultLayer } from '../../../agent/config/defaults.ts';
import { toPlain, valueAt } from '../../../agent/config/sources/source-tree.ts';
import { checkTypeSchemas } from '../../../proto/schema/definitions/check-types.ts';
import { code, page, table } from './markdown.ts';
import { type Key, keysOf, keyTable, type Schema } from './schema-keys.ts';

const schema: Schema = schemaOf('config');
const topKeyOf = ({ path }: Key) => path.split(/[.[]/)[0]!;

export function configurationPage(): string {
  const keys = keysOf(schema);
  const inside = (block: Key) => keys.filter((key) => key !== block && topKeyOf(key) === block.path);
  const topKeys = keys.filter((key) => key.path === topKeyOf(key));
  const blocks = topKeys.filter((key) => inside(key).length > 0);
  return page(
    'Configuration keys',
    `\`rollcall agent --config PATH\` reads a file, or the YAML, JSON and HCL files of a folder in the order of their names. Later values
override earlier ones, lists are concatenated, and flags override files. Durations are strings such as \`500ms\`, \`30s\` or \`1h30m\`.
\`\${env:NAME}\` and \`\${file:/path}\` insert an environment variable or the content of a file.`,
    `\`rollcall validate PATH\` checks files. \`rollcall reload\` applies them and lists the changed keys that need a restart.
[Checks and services](checks.md) have their own page.`,
    `Blocks: ${blocks.map(({ path }) => `[${path}](#${path})`).join(' · ')}`,
    '## Single keys',
    tableWithDefaults(topKeys.filter((key) => !blocks.includes(key))),
    ...blocks.flatMap((block) => [`## ${block.path}`, block.description, tableWithDefaults(inside(block))]),
  );
}

function tableWithDefaults(keys: readonly Key[]): string {
  const defaults = keys.map(({ path, type }) => {
    const value = valueAt(defaultLayer(), path.split('.'));
    return value === undefined || type === 'map' ? '' : code(toPlain(value));
  });
  if (defaults.every((value) => value === '')) return keyTable(keys);
  return table(
    ['key', 'type', 'default', 'meaning'],
    keys.map(({ path, type, description }, index) => [code(path), type, defaults[index]!, description]),
  );
}

export function checksPage(): string {
  const { check = {}, service = {} } = schema.$defs ?? {};
  const isCommon = (key: Key) => checkTypeSchemas.every(({ keys }) => !(topKeyOf(key) in keys));
  return page(
    'Checks and services',
    'The keys under `checks:` and `services:` in [configuration files](configuration.md). [Examples](../../examples/checks/).',
    `Check types: ${checkTypeSchemas.map(({ type }) => `[${type}](#${type})`).join(' · ')}`,
    '## Checks',
    'A check has these keys, and those of one type.',
    keyTable(keysOf(check).filter(isCommon)),
    ...checkTypeSchemas.flatMap(({ type, chosenBy, keys }) => [
      `### ${type}`,
      `Selected by the key ${chosenBy.map(code).join(' or ')}.`,
      keyTable(keysOf(z.toJSONSchema(z.object(keys), { io: 'input' }) as Schema)),
    ]),
    '## Services',
    keyTable(keysOf(service)),
  );
}
