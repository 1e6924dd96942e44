import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { compareVersions, programVersion } from '../../proto/version.ts';

test('the program version equals that of package.json', () => {
  const text = readFileSync(new URL('../../package.json', import.meta.url), 'utf8');
  expect(programVersion).toBe(JSON.parse(text).version);
});

test('a prerelease is older than its release', () => {
  const versions = ['0.9.0', '1.0.0-rc.2', '1.0.0-rc.10', '1.0.0', '1.9.0-dev', '1.10.0'];
  expect(versions.toReversed().sort(compareVersions)).toEqual(versions);
});
