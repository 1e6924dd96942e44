import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { loadConfig } from '../../../../agent/config/load.ts';
import { formatProblem } from '../../../../agent/config/problems.ts';

const folder = mkdtempSync(join(tmpdir(), 'http-'));
afterAll(() => rmSync(folder, { recursive: true }));

function loadClient(text: string) {
  const path = join(folder, 'a.yaml');
  writeFileSync(path, `${text}\ndata_dir: ${folder}\nbind_addr: 127.0.0.1\n`);
  return loadConfig({ paths: [path], flags: { node: 'n' } });
}

test.each(['https://a.example', 'a.example:8500', '*example.com', '.example', ''])(
  'allowed_hosts refuses %j',
  async (host) => {
    const { problems } = await loadClient(`http_config: {allowed_hosts: ["${host}"]}`);
    expect(problems.map((problem) => formatProblem(problem))).toEqual([
      expect.stringMatching(/a\.yaml:1:.*http_config\.allowed_hosts.*must be a name such as/),
    ]);
  },
);

test('a client agent takes the host of page_url, without a warning', async () => {
  const { config, problems } = await loadClient('notify: {page_url: "https://Page.example:8443/x"}');
  expect(config).toMatchObject({ server: false, notify: null, pageHost: 'page.example' });
  expect(problems).toEqual([]);
});
