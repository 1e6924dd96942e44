import { expect, test } from 'vitest';
import { versionWarnings } from '../../../../agent/link/servers/upgrade-status.ts';

test('versions are listed oldest first, with a prerelease before its release, and without other texts', () => {
  const versions = ['1.10.0', '1.9.0', 'unknown', '1.9.0-rc.10', '1.9.0-rc.2'];
  const hosts = versions.map((version, at) => ({ name: `h${at}`, state: 'alive', version }));
  expect(versionWarnings(hosts, null).map(({ Message }) => Message)).toEqual([
    'The hosts run different versions of rollcall: 1.9.0-rc.2 on h4; 1.9.0-rc.10 on h3; 1.9.0 on h1; 1.10.0 on h0.',
  ]);
});
