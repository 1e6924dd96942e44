import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { loadConfig } from '../../../../agent/config/load.ts';
import { formatProblem } from '../../../../agent/config/problems.ts';

async function load(text: string) {
  const folder = mkdtempSync(join(tmpdir(), 'watches-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'a.hcl'), text);
  const { config, problems } = await loadConfig({ paths: [folder], flags: { dev: true, node: 'n' } });
  return {
    watches: config?.watches,
    problems: problems.map((problem) => formatProblem(problem).replace(/^.*a\.hcl:/, '')),
  };
}

test.each([
  ['type = "services"', '/v1/catalog/services?'],
  ['type = "nodes", stale = true', '/v1/catalog/nodes?stale='],
  ['type = "service", service = "a b"', '/v1/health/service/a%20b?'],
  [
    'type = "service", service = "web", tag = ["x", "y"], passingonly = true',
    '/v1/health/service/web?tag=x&tag=y&passing=1',
  ],
  ['type = "checks"', '/v1/health/state/any?'],
  ['type = "checks", service = "web"', '/v1/health/checks/web?'],
  ['type = "event", name = "deploy"', '/v1/event/list?name=deploy'],
  ['type = "key", key = "/a/b?"', '/v1/kv/a%2Fb%3F?'],
  ['type = "keyprefix", prefix = "/"', '/v1/kv/?recurse='],
])('the API path of a watch with %s', async (keys, path) => {
  const { watches, problems } = await load(`watches { ${keys}, args = ["/bin/true"] }`);
  expect(problems).toEqual([]);
  expect(watches).toMatchObject([{ path, handler: { type: 'script', args: ['/bin/true'] } }]);
});

test('a watch of a feature that rollcall does not have is ignored with a warning', async () => {
  expect(await load('watches { type = "connect_roots", args = ["/bin/true"] }')).toEqual({
    watches: [],
    problems: ['1:9: warning: watches[0]: rollcall has no watches of type connect_roots; it has no effect'],
  });
});

test.each([
  ['type = "nodes"', '1:9: error: watches[0]: needs a program to run: args'],
  ['type = "key", args = ["a"]', '1:9: error: watches[0]: needs the name of a key: key'],
  ['type = "keyprefix", args = ["a"]', '1:9: error: watches[0]: needs the beginning of the keys: prefix'],
  ['type = "service", args = ["a"]', '1:9: error: watches[0]: needs the name of a service: service'],
  [
    'type = "nodes", handler_type = "http"',
    '1:42: error: watches[0].handler_type: needs http_handler_config',
  ],
  [
    'type = "nodes", args = ["a"], arg = 1',
    '1:41: error: watches[0].arg: is not a known key (did you mean "args"?)',
  ],
])('errors have a position: %s', async (keys, problem) => {
  expect((await load(`watches { ${keys} }`)).problems).toEqual([problem]);
});
