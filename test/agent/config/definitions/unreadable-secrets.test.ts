import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { loadConfig } from '../../../../agent/config/load.ts';
import { allChecks } from '../../../../agent/config/reload/config-diff.ts';

const secret = `\${file:/missing/secret}`;
const good = '{id: good, tcp: "127.0.0.1:1", interval: 1m}';
const bad = `{id: bad, http: "${secret}", interval: 1m, labels: {team: db}}`;

async function load(text: string, isStarting: boolean) {
  const folder = mkdtempSync(`${tmpdir()}/rollcall-secrets-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(`${folder}/db.yaml`, text);
  return (await loadConfig({ paths: [folder], flags: { dev: true }, isStarting })).config;
}

test.each([
  `checks: [${good}, ${bad}]`,
  `checks: [${good}]\ncheck: ${bad}`,
  `services: [{name: db, checks: [${good}, ${bad}]}]`,
  `service: {Name: db, Check: ${good}, Checks: [${bad}]}`,
  `templates: {db: {check: ${bad}}}\nchecks: [${good}, {use: db}]`,
])('an agent starts without the check whose secret it cannot read, but does not reload: %s', async (text) => {
  expect(await load(text, false)).toBeNull();
  const checks = allChecks((await load(text, true))!);
  expect(checks.find(({ id }) => id === 'good')?.spec.type).toBe('tcp');
  expect(checks.find(({ id }) => id === 'bad')).toMatchObject({
    spec: { type: 'refused', reason: expect.stringMatching(/db\.yaml:.*\/missing\/secret.* cannot be read/) },
    labels: { team: 'db', withheld: 'secret' },
    affectsDiscovery: false,
  });
});

test.each([
  `encrypt: "${secret}"`,
  `services: [{name: db, token: "${secret}"}]`,
  `checks: [${bad.replace('/missing/', '')}]`,
  `checks: [${bad.replace(secret, `\${env:NOT_SET_ANYWHERE}`)}]`,
  `checks: [${bad}, ${good.replace('interval', 'intervall')}]`,
])('another mistake still stops the start: %s', async (text) => {
  expect(await load(text, true)).toBeNull();
});
