import { chmodSync, chownSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { collectFiles, withAppliedFiles } from '../../../../agent/cli/backup/collect-files.ts';
import { Terminal } from '../harness.ts';

test('a backup takes a file of an applied receiver only if the server allows it and the agent can read it', async () => {
  const home = mkdtempSync(join(tmpdir(), 'rollcall-applied-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const host = { configDir: `${home}/etc`, dataDir: `${home}/data` };
  chmodSync(home, 0o755);
  mkdirSync(host.dataDir);
  if (process.getuid!() === 0) chownSync(host.dataDir, 65_534, 65_534);
  for (const [name, mode] of Object.entries({ url: 0o644, beat: 0o644, unrelated: 0o644, shadow: 0 })) {
    writeFileSync(join(home, name), name);
    chmodSync(join(home, name), mode);
  }
  const urlIn = (name: string) => ({ url: `\${file:${join(home, name)}}` });
  const receivers = ['url', 'shadow', '.'].map((name) => ({ name, type: 'slack', ...urlIn(name) }));
  const keys = { ca_file: `${home}/unrelated` };
  const webhook = { name: 'hook', type: 'webhook', url: 'https://example.com', headers: keys, body: [keys] };
  const applied = JSON.stringify({ receivers: [...receivers, webhook], heartbeat: urlIn('beat') });
  const collectWith = (allow: string[]) => {
    const configuration = { settings: { applied_checks: { allow } }, errors: [], references: [] };
    return collectFiles(host, withAppliedFiles(configuration, applied), new Terminal());
  };

  const { files, unread, requirements } = await collectWith(['file']);
  expect(files.flatMap(({ content }) => content?.toString() ?? [])).toEqual(['url', 'beat']);
  expect(unread).toEqual([expect.stringContaining('shadow: EACCES')]);
  expect(requirements).toContainEqual({
    kind: 'file',
    name: `${home}/shadow`,
    usedBy: 'the receiver shadow',
  });
  expect(process.geteuid!()).toBe(process.getuid!());
  expect(await collectWith([])).toMatchObject({ files: [], requirements: [] });
});

test('a file that is too large is beyond the limits, but one in the data directory is lacking', async () => {
  const home = mkdtempSync(join(tmpdir(), 'rollcall-limits-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const host = { configDir: `${home}/etc`, dataDir: `${home}/data` };
  for (const folder of Object.values(host)) mkdirSync(folder);
  writeFileSync(`${host.configDir}/pager`, Buffer.alloc(17 * 2 ** 20));
  writeFileSync(`${host.dataDir}/url`, 'secret');
  const configuration = { settings: {}, errors: [], references: [`${host.dataDir}/url`] };
  expect(await collectFiles(host, configuration, new Terminal())).toMatchObject({
    beyondLimits: [expect.stringContaining('pager: a backup holds 16 MiB')],
    unread: [expect.stringContaining('url: it is in the data directory')],
  });
});
