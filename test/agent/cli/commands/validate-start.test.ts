// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the tests need this syntax in plain strings
/**
 * `rollcall validate` refuses what the start would refuse. test/e2e/validate.test.ts compares the two with
 * real processes.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { readServiceUnit } from '../../../../agent/cli/validate/service-unit.ts';
import { rollcall } from '../harness.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'validate-'));
  write('etc/a.yaml', 'bind_addr: 127.0.0.1\nports: {http: 0, dns: 0, serf_lan: 0, server: 0}\n');
});
afterEach(() => rmSync(folder, { recursive: true }));

function write(name: string, text = ''): void {
  mkdirSync(dirname(join(folder, name)), { recursive: true });
  writeFileSync(join(folder, name), text.replaceAll('FOLDER', folder));
}

async function validate(path = 'etc', ...more: string[]) {
  const env = { SYSTEMD_UNIT_PATH: join(folder, 'units') };
  const { code, out, error } = await rollcall(['validate', join(folder, path), ...more], env);
  return { code, text: (out + error).replaceAll(`${folder}/`, '') };
}

function installService(...lines: string[]): void {
  const start = 'ExecStart=/usr/bin/rollcall agent --data-dir FOLDER/data --config FOLDER/etc $OPTIONS';
  write('units/rollcall.service', ['[Service]', `User=${userInfo().username}`, start, ...lines].join('\n'));
}

test('notify on a client agent is a warning', async () => {
  write('etc/notify.yaml', 'notify: {receivers: [{name: ops, type: slack, url: "https://example.com/"}]}');
  expect(await validate()).toMatchObject({
    code: 0,
    text: expect.stringContaining('warning: notify: has no effect'),
  });
  expect((await validate('etc', '--server', '--bootstrap-expect', '1')).text).toContain('no warnings');
});

test('a directory is a whole configuration, and a single file or --partial is not', async () => {
  write('etc/b.yaml', 'bootstrap_expect: 3');
  expect((await validate()).code).toBe(1);
  expect((await validate('etc', '--partial')).code).toBe(0);
  expect(await validate('etc/b.yaml')).toMatchObject({ code: 0, text: expect.stringContaining('as a part') });
  write('etc/b.yaml', 'bootstrap_expect: 3\ndata_dir: FOLDER/data');
  expect((await validate('etc/b.yaml')).code).toBe(1);
});

test('the directory of the service is checked with its options, environment and credentials', async () => {
  installService('EnvironmentFile=-FOLDER/default', 'LoadCredential=key:FOLDER/key');
  write(
    'etc/b.yaml',
    'bootstrap_expect: 1\nnode_name: ${env:NAME}\nencrypt: ${file:/run/credentials/rollcall.service/key}',
  );
  expect((await validate()).text.split('\n')).toEqual([
    expect.stringContaining('only servers bootstrap'),
    expect.stringContaining('${env:NAME} is not set'),
    expect.stringContaining('the service has no such credential'),
    '2 files read: 3 errors, no warnings',
    expect.stringContaining('Checked as rollcall.service would start'),
    '',
  ]);
  write('default', 'NAME=web-1\nOPTIONS=--server --log-json\n');
  write('key', 'MDEyMzQ1Njc4OWFiY2RlZg==\n');
  expect((await validate()).code).toBe(0);
  write('data/photos/a.jpg');
  expect((await validate()).text).toContain('data is not empty and not a data directory');
  write('default', 'OPTIONS=--sever');
  expect(await validate()).toMatchObject({
    code: 1,
    text: expect.stringContaining("unknown option '--sever'"),
  });
});

test('the unit of the packages is understood, with drop-ins and an environment file', async () => {
  write(
    'units/rollcall.service',
    readFileSync(new URL('../../../../examples/systemd/rollcall.service', import.meta.url), 'utf8'),
  );
  write(
    'units/rollcall.service.d/own.conf',
    '[Service]\nEnvironmentFile=\nEnvironmentFile=FOLDER/default\nEnvironment="A=1 2" B=%d/x C=unit\nAmbientCapabilities=CAP_NET_BIND_SERVICE\n[Install]\nUser=other',
  );
  write('default', '# D=1\nC=file # more\nexport E=1\nF="a \\"b\\""\n G = \'$x\'\n');
  const unit = await readServiceUnit({ SYSTEMD_UNIT_PATH: join(folder, 'units') });
  expect(unit).toMatchObject({
    args: ['--data-dir', '/var/lib/rollcall', '--config', '/etc/rollcall.d'],
    user: 'rollcall',
    mayUseLowPorts: true,
    env: { A: '1 2', B: '/run/credentials/rollcall.service/x', C: 'file # more', F: 'a "b"', G: '$x' },
  });
  expect([unit!.env.D, unit!.env.E]).toEqual([undefined, undefined]);
});

test('skipped files are named, except for tokens, backups and files that the configuration uses', async () => {
  const mistakes = ['.hidden.yaml', 'checks', 'checks.conf', 'db.YAML', 'gone.yaml.rpmsave'];
  const backups = [
    'a.yaml~',
    '#a.yaml#',
    '.#a.yaml',
    '.a.yaml.swp',
    'a.yaml.dpkg-old',
    'a.yaml.rpmnew',
    'a.yaml.71.2026-01-02@03:04:05~',
  ];
  const others = ['operator.token', 'README.md', 'b.yaml.disabled', 'tls/ca.pem', '..data/a.yaml'];
  for (const name of [...mistakes, ...backups, ...others, 'web/shop/checks.yml']) write(`etc/${name}`);
  write('etc/name', 'web-1');
  write('etc/b.yaml', 'node_name: ${file:FOLDER/etc/name}');
  const { code, text } = await validate();
  expect(code).toBe(0);
  expect(text.match(/(?<=^etc\/).*(?=: warning: is skipped)/gm)).toEqual([...mistakes, 'web']);
});
