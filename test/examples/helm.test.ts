/** The scenarios in test/kubernetes install the chart. */
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { read } from '../docs/documents.ts';

test('the chart and its image have the version of rollcall', () => {
  const { version } = JSON.parse(read('package.json'));
  expect(parse(read('examples/helm/rollcall/Chart.yaml'))).toMatchObject({ version, appVersion: version });
});

test('the schema names all values, and those that a parent chart adds', () => {
  const { properties } = JSON.parse(read('examples/helm/rollcall/values.schema.json'));
  const values = parse(read('examples/helm/rollcall/values.yaml'));
  expect(new Set(Object.keys(properties))).toEqual(new Set([...Object.keys(values), 'global', 'enabled']));
});
