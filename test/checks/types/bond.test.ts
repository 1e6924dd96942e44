/** The files in test/fixtures/bonds were recorded under Linux 6.12. Each line is `PATH:CONTENT`. */
import { expect, test } from 'vitest';
import { bondCheck } from '../../../checks/types/bond.ts';
import type { SpecOf } from '../../../proto/schema/definitions.ts';
import { read } from '../../docs/documents.ts';
import { define } from '../fakes.ts';

type Files = Record<string, string>;

/** `changes` has paths below /sys/class/net. */
function recorded(name: string, changes: Files = {}): Files {
  const lines = read(`test/fixtures/bonds/${name}.txt`).trim().replaceAll('/sys/class/net/', '').split('\n');
  return { ...Object.fromEntries(lines.map((line) => line.split(':'))), ...changes };
}

/** Returns a function that runs one check with one memory, and returns a line for each bond. */
function check() {
  const memory = new Map<string, unknown>();
  return async (files: Files, exclude: string[] = []) => {
    const type = bondCheck({
      kernelFile: async (path) => `${files[path.replace('/sys/class/net/', '')] ?? ''}\n`,
      kernelFolders: async () => [...new Set(Object.keys(files).map((path) => path.split('/')[0]!))],
    });
    const spec = define({ bond: '*', exclude, interval: '1m' }).spec as SpecOf<'bond'>;
    const { signal } = new AbortController();
    const result = await type.run(spec, {
      checkId: 'a',
      timeoutMs: 1,
      outputBytesMax: 4_096,
      signal,
      memory,
    });
    expect(result.status).toBe('passing');
    return result.items!.map(({ status, output }) => `${status}: ${output}`).join('\n');
  };
}

const healthy = recorded('healthy');
const oneGone = recorded('one-member-gone');
const neverCabled = recorded('one-link-lost', { 'eth1/bonding_slave/link_failure_count': '0' });

test.each([
  ['healthy', /^passing: Bond bond0 has 2 of 2 links up$/],
  ['no-miimon-healthy', /^passing/],
  ['lacp-switch-does-not-answer', /^passing/],
  ['switched-off', /^passing/],
  ['one-link-lost', /^warning: Bond bond0 has 1 of 2 links up: eth1 is down\. /],
  ['no-miimon-active-link-lost', /^warning: .* eth1 is down, and the bond has not noticed/],
  ['both-links-lost', /^critical: Bond bond0 has 0 of 2 links up: eth1 is down; eth2 is down/],
])('%s has the same verdict in a first run and after a healthy run', async (name, expected) => {
  const run = check();
  expect(await run(recorded(name))).toMatch(expected);
  expect(await run(healthy)).toMatch(/^passing/);
  expect(await run(recorded(name))).toMatch(expected);
});

test('a link that is down and has not failed since the boot counts only if it has worked before', async () => {
  const run = check();
  expect(await run(neverCabled)).toBe('passing: Bond bond0 has 1 of 2 links up');
  await run(healthy);
  for (const _ of [1, 2]) expect(await run(neverCabled)).toMatch(/^warning/);
});

test.each([
  [
    'one-link-lost',
    'down',
    /^warning: .* 1 of 2 links up: eth1 has a carrier, but the bond has marked it as down/,
  ],
  ['both-links-lost', 'going back', /^critical: .* 0 of 2 links up/],
  ['both-links-lost', 'going down', /^critical: .* 0 of 2 links up/],
])(
  '%s (%s) counts also if the links keep their carrier, as with ARP monitoring',
  async (name, status, expected) => {
    const withCarrier = recorded(name, {
      'eth1/operstate': 'up',
      'eth2/operstate': 'up',
      'eth1/bonding_slave/mii_status': status,
    });
    expect(await check()(withCarrier)).toMatch(expected);
  },
);

test('a link that has left the bond is a warning until it was excluded once', async () => {
  const run = check();
  await run(healthy);
  for (const _ of [1, 2]) expect(await run(oneGone)).toMatch(/^warning: .* 1 of 2 .* eth2 is no longer in/);
  expect(await run(oneGone, ['eth2'])).toMatch(/^passing/);
  expect(await run(oneGone)).toBe('passing: Bond bond0 has 1 of 1 links up');
});

test('new links with other names make up for lost ones', async () => {
  const run = check();
  const withLinks = (names: string) =>
    recorded('healthy', {
      'bond0/bonding/slaves': names,
      'a/operstate': 'up',
      'b/operstate': 'unknown',
      'a/bonding_slave/mii_status': 'up',
      'b/bonding_slave/mii_status': 'up',
    });
  await run(healthy);
  expect(await run(withLinks('a'))).toMatch(/^warning/);
  expect(await run(withLinks('a b'))).toMatch(/^passing/);
});

test('a bond that is switched off passes, and keeps its number of links', async () => {
  const run = check();
  await run(healthy);
  expect(await run(recorded('both-links-lost', { 'bond0/flags': '0x1402' }))).toMatch(/^passing: .* off$/);
  expect(await run({ ...oneGone, 'bond0/flags': '0x1403' })).toMatch(/^warning/);
});

test.each([
  ['has no /sys', {}, []],
  ['has no bond', { 'eth0/operstate': 'down' }, []],
  ['excludes the bond', oneGone, ['bond0']],
])('a host that %s has no items, and forgets the bond', async (_, files, exclude) => {
  const run = check();
  await run(healthy);
  expect(await run(files, exclude)).toBe('');
  expect(await run(oneGone)).toMatch(/^passing/);
});
