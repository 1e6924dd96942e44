import { expect, test } from 'vitest';
import { z } from 'zod';
import { customLimits } from '../../../../proto/schema/bounded.ts';
import { ownCheck, ownService } from '../../../../proto/schema/catalog.ts';
import { withLabels } from '../../../../proto/schema/check-labels.ts';
import { parseServiceDefinition } from '../../../../proto/schema/definitions/service.ts';
import { journalRecord } from '../../../../proto/schema/journal.ts';
import { nameLengthMax, tagLengthMax, tagsMax, textLengthMax } from '../../../../proto/schema/limits.ts';
import { commandSchemas } from '../../../../server/raft/consensus/command-schemas.ts';
import { userMapFields } from '../../../../server/state/fsm/plain-data.ts';
import { captureState, encodeState, StateBuilder } from '../../../../server/state/fsm/snapshot.ts';
import { tables } from '../../../../server/state/fsm/state.ts';
import { TestCluster, until } from '../../cluster.ts';

/**
 * The paths in a schema that accept unknown keys, or a value of any size. A kind of schema that is not listed
 * counts as open.
 */
function openParts(schema: z.core.$ZodType, path: string): string[] {
  const { def } = (schema as z.core.$ZodTypes)._zod;
  const hasLimit =
    customLimits.has(schema) || def.checks?.some((check) => check._zod.def.check === 'max_length');
  const unlimited = hasLimit ? [] : [path];
  switch (def.type) {
    case 'number':
    case 'boolean':
    case 'null':
    case 'enum':
    case 'literal':
    case 'never':
      return [];
    case 'string':
    case 'custom':
      return unlimited;
    case 'optional':
    case 'nullable':
    case 'readonly':
    case 'catch':
      return openParts(def.innerType, path);
    case 'array':
      return [...unlimited, ...openParts(def.element, `${path}.item`)];
    case 'record': {
      const inherits = userMapFields.has(path.split('.').at(-1)!) ? [] : [`${path} inherits from Object`];
      return [
        ...unlimited,
        ...inherits,
        ...openParts(def.keyType, `${path}.key`),
        ...openParts(def.valueType, `${path}.value`),
      ];
    }
    case 'union':
      return def.options.flatMap((option) => openParts(option, path));
    case 'tuple':
      return [...def.items, ...(def.rest ? [z.unknown()] : [])].flatMap((item, at) =>
        openParts(item, `${path}.${at}`),
      );
    case 'object':
      return Object.entries({ ...def.shape, '*': def.catchall ?? z.never() }).flatMap(([key, inner]) =>
        openParts(inner, `${path}.${key}`),
      );
    default:
      return [path];
  }
}

test('each command has a closed schema in which every value has a size limit', () => {
  const kinds = tables.flatMap(({ commands }) => Object.keys(commands));
  expect([...commandSchemas.keys()].sort()).toEqual(kinds.sort());
  expect([...commandSchemas].flatMap(([kind, schema]) => openParts(schema, kind))).toEqual([]);
});

test('the search for open schemas finds each kind of them', () => {
  const open = z.looseObject({
    a: z.string().optional(),
    b: z.array(z.number()),
    c: z.unknown(),
    d: z.json(),
  });
  expect(openParts(open, 'x')).toEqual(['x.a', 'x.b', 'x.c', 'x.d', 'x.*']);
});

const longest = 'n'.repeat(nameLengthMax);
const largestService = {
  ...{ name: longest, address: longest, kind: longest, tags: Array(tagsMax).fill('t'.repeat(tagLengthMax)) },
  checks: [1, 2].map(() => ({ ttl: '10s', notes: 'x'.repeat(100_000), depends_on: [{ node: longest }] })),
};

test('the servers accept the largest service that an agent accepts, with the ids that it makes for checks', () => {
  const parsed = parseServiceDefinition(largestService);
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  expect(ownService.safeParse(parsed.definition).error).toBeUndefined();
  for (const check of parsed.definition.checks) {
    const row = { ...check, status: 'critical', output: '', type: 'ttl', definition: withLabels(check) };
    expect(ownCheck.safeParse(row).error).toBeUndefined();
  }
});

test.each([
  [{ name: `${longest}n` }, 'must have at most 512 characters'],
  [{ tags: Array(tagsMax + 1).fill('t') }, 'must have at most 256 items'],
  [{ checks: [{ ttl: '10s', id: longest.repeat(3) }] }, 'must have at most 1024 characters'],
])('an agent refuses a service that the servers would refuse (%#)', (fields, message) => {
  expect(parseServiceDefinition({ ...largestService, ...fields })).toMatchObject({ errors: [{ message }] });
});

test('a proposal is refused for a long name, keeps a shortened output, and stores maps without a prototype', async () => {
  const cluster = new TestCluster('command-schemas');
  const { consensus } = await cluster.grow(1);
  const register = (name: string) => {
    const node = {
      name,
      id: '',
      address: '',
      datacenter: 'dc1',
      taggedAddresses: null,
      meta: { a: 'b' },
      skipUpdate: false,
    };
    const check = {
      ...{
        node: name,
        id: 'door',
        name: '',
        notes: '',
        status: 'critical',
        output: `start ${'😀'.repeat(500_000)} end`,
      },
      ...{
        serviceId: '',
        serviceName: '',
        serviceTags: [],
        type: '',
        definition: { Labels: { team: 'shop' } },
      },
    };
    return until(
      cluster,
      consensus.raftNode.propose({ kind: 'catalog.register', node, service: null, checks: [check] }),
    );
  };
  await expect(register(`${longest}n`)).rejects.toMatchObject({
    code: 'BAD_REQUEST',
    message: expect.stringContaining('node.name'),
  });
  await register('ext');

  const builder = new StateBuilder();
  for (const piece of encodeState(captureState(consensus.fsm.state))) builder.addPiece(piece);
  for (const { catalog } of [consensus.fsm.state, builder.finish()]) {
    const { output, definition } = catalog.check('ext', 'door')!;
    expect(output).toMatch(/^start (😀)+\n\.\.\. cut \.\.\.\n(😀)+ end$/u);
    expect(output.length).toBeLessThanOrEqual(textLengthMax);
    expect(definition.Labels!.constructor).toBeUndefined();
    expect(catalog.node('ext')!.meta!.toString).toBeUndefined();
  }
});

test('a status for a check without an id is refused, because no snapshot with its row could be restored', () => {
  const isValid = (check: string) =>
    journalRecord.safeParse({
      ...{ kind: 'check.status', revision: 1, observedAtWallMs: 0 },
      ...{ check, status: 'critical', output: '', cause: 'check' },
    }).success;
  expect([isValid('disk'), isValid('')]).toEqual([true, false]);
});
