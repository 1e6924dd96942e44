import { expect, test } from 'vitest';
import type { z } from 'zod';
import { checkCommand, commandSchemas } from '../../../../../server/raft/consensus/command-schemas.ts';
import { type CommandBody, decodeCommand, encodeCommand } from '../../../../../server/state/fsm/command.ts';
import { EntryFailure, repetitionKey } from '../../../../../server/state/fsm/entry-failure.ts';

/** Every field has another value, so that the test finds two fields that have changed places. */
const complete = {
  kind: 'catalog.register',
  node: {
    name: 'db-1',
    id: 'id-1',
    address: '192.0.2.1',
    datacenter: 'dc1',
    taggedAddresses: { wan: '198.51.100.1' },
    meta: { rack: 'r1' },
    skipUpdate: true,
  },
  service: {
    id: 'db-main',
    name: 'db',
    tags: ['primary'],
    address: '192.0.2.2',
    port: 5432,
    meta: { version: '17' },
    taggedAddresses: { lan: { address: '192.0.2.3', port: 5433 } },
    weights: { passing: 3, warning: 2 },
    enableTagOverride: false,
    kind: 'typical',
    minPassing: '50%',
  },
  checks: [
    {
      node: 'db-2',
      id: 'port',
      name: 'Port',
      notes: 'Ask the database team',
      status: 'warning',
      output: 'slow',
      serviceId: 'db-main',
      serviceName: 'database',
      serviceTags: ['replica'],
      type: 'tcp',
      definition: { TCP: 'db:5432' },
    },
  ],
  limit: { rowsMax: 10, bytesMax: 1_000, servicesMax: 5 },
} satisfies CommandBody;

/**
 * Lists the keys of a schema that `value` lacks. A check's definition is stored with its keys, so it may lack
 * some.
 */
function missingKeys(schema: z.ZodType, value: unknown): string[] {
  const { shape, innerType, element } = schema.def as {
    shape?: Record<string, z.ZodType>;
    innerType?: z.ZodType;
    element?: z.ZodType;
  };
  if (innerType !== undefined) return missingKeys(innerType, value);
  if (element !== undefined) return missingKeys(element, (value as unknown[])[0]);
  return Object.entries(shape ?? {}).flatMap(([key, inner]) => {
    const given = (value as Record<string, unknown>)[key];
    if (given === undefined) return [key];
    return key === 'definition' ? [] : missingKeys(inner, given);
  });
}

test('the example has every field of the schema, so that the Raft log cannot lose a new field unnoticed', () => {
  expect(missingKeys(commandSchemas.get('catalog.register')!, complete)).toEqual([]);
});

const { minPassing: _, ...withoutMinimum } = complete.service;
const { limit: __, ...withoutLimit } = complete;

test.each<[string, CommandBody]>([
  ['all fields', complete],
  ['no min_passing', { ...complete, service: withoutMinimum }],
  ['only a node', { ...withoutLimit, service: null, checks: [] }],
])('a registration with %s is read from the Raft log as it was proposed', (_name, given) => {
  const body = checkCommand(given) as CommandBody;
  const command = { wallMs: 2, clusterMs: 1, idempotencyKey: null, recurringSilences: ['night'], body };
  const data = encodeCommand(command);
  expect(decodeCommand(data, 1)).toEqual(command);
  const failure = new EntryFailure({ index: 1, term: 1, kind: 'command', data }, 0, new Error());
  expect(repetitionKey(failure.body!)).toBe(repetitionKey(body));
});
