/** The scenarios in test/kubernetes install the chart. */
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { read } from '../docs/documents.ts';

test('the chart and its image have the version of rollcall', () => {
  const { version } = JSON.parse(read('package.json'));
  expect(parse(read('examples/helm/rollcall/Chart.yaml'))).toMatchObject({ version, appVersion: version });
});
