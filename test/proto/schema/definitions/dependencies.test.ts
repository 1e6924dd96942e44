import { expect, test } from 'vitest';
import { dependenciesOf, labelsOf, withLabels } from '../../../../proto/schema/check-labels.ts';
import { parseCheckDefinition, parseServiceDefinition } from '../../../../proto/schema/definitions.ts';

const ttl = { name: 'a', ttl: '10s' };

function errorsOf(fields: object): string[] {
  const parsed = parseCheckDefinition({ ...ttl, ...fields });
  return parsed.ok ? [] : parsed.errors.map(({ path, message }) => `${path.join('.')}: ${message}`);
}

test('labels and dependencies come back from the catalog row as they were defined', () => {
  const parsed = parseCheckDefinition({
    ...ttl,
    Labels: { team: 'shop' },
    DependsOn: [{ Node: 'router-1' }, { Service: 'db' }, { Node: 'web-2', Check: 'disk' }],
  });
  const row = { definition: withLabels(parsed.ok ? parsed.definition : {}) };
  expect(labelsOf(row)).toEqual({ team: 'shop' });
  expect(dependenciesOf(row)).toEqual([
    { node: 'router-1', service: '', check: '' },
    { node: '', service: 'db', check: '' },
    { node: 'web-2', service: '', check: 'disk' },
  ]);
});

test('a check without labels and dependencies has an empty definition, as in Consul', () => {
  const parsed = parseCheckDefinition(ttl);
  expect(withLabels(parsed.ok ? parsed.definition : { labels: {} })).toEqual({});
});

test('the checks of a service have its dependencies', () => {
  const parsed = parseServiceDefinition({
    name: 'web',
    depends_on: [{ service: 'db' }],
    checks: [{ ttl: '10s', depends_on: [{ node: 'router-1' }] }, { ttl: '20s' }],
  });
  const targets = parsed.ok ? parsed.definition.checks.map(({ dependsOn }) => dependsOn?.length) : [];
  expect(targets).toEqual([2, 1]);
});

test('a dependency on _agent_alive is one on the host', () => {
  expect(
    parseCheckDefinition({ ...ttl, depends_on: [{ node: 'db-1', check: '_agent_alive' }] }),
  ).toMatchObject({
    definition: { dependsOn: [{ node: 'db-1', service: '', check: '' }] },
  });
});

test.each([
  [{ depends_on: [{ check: '_agent_alive' }] }, /needs a node for _agent_alive/],
  [{ labels: { 'a-b': 'x' } }, /^labels.a-b: must be a name of letters, digits and _/],
  [{ labels: { datacenter: 'x' } }, /^labels.datacenter: is set by rollcall/],
  [{ labels: { a: 'x'.repeat(513) } }, /^labels.a: must have at most 512 characters/],
  [{ labels: { a: 1 } }, /^labels.a: must be a string, not 1/],
  [{ depends_on: [{}] }, /^depends_on.0: needs a node, a service or a check/],
  [{ depends_on: [{ service: 'a', check: 'b' }] }, /^depends_on.0: must name a service or a check, not both/],
  [{ depends_on: 'db' }, /^depends_on: must be a list/],
  [{ depends_on: ['db'] }, /^depends_on.0: must be a map, not "db"/],
  [{ depends_on: Array(65).fill({ node: 'a' }) }, /^depends_on: must have at most 64 items/],
])('%j is rejected with its key', (fields, error) => {
  expect(errorsOf(fields)).toEqual([expect.stringMatching(error)]);
});
