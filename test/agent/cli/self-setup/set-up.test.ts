import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { findLocalToken } from '../../../../agent/cli/enrollment/local-tokens.ts';
import { setUp } from '../../../../agent/cli/self-setup/set-up.ts';
import { processIo } from '../../../../agent/cli/terminal.ts';

test('--init keeps the operator token at the top of the volume, also if it was interrupted', async () => {
  const dataDir = mkdtempSync(`${tmpdir()}/rollcall-volume-`);
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const io = { ...processIo(), env: { HOME: dataDir } };
  const request = { paths: [], flags: { dataDir, node: 'nas', bind: '127.0.0.1' } };
  await setUp({ request, enrollTokenFile: undefined }, io);
  const token = readFileSync(`${dataDir}/operator.token`, 'utf8').trim();
  rmSync(`${dataDir}/config/enrollment.yaml`);
  await setUp({ request, enrollTokenFile: undefined }, io);
  expect(findLocalToken('admin', 'http://127.0.0.1:8500', io)?.token).toBe(token);
});
