/** Checks the rules for imports between folders, for packages, and for the cores, which do no I/O. */
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { keyLevels } from '../proto/schema/definitions/key-levels.ts';
import { commandLevels } from '../proto/version.ts';
import { reasons } from '../server/notify/decide/reasons/list.ts';
import { ownRelease, pathIn, releasesWith } from './formats/releases.ts';

const root = fileURLToPath(new URL('..', import.meta.url));
const filesIn = (folder: string) =>
  readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((path) => `${folder}/${path}`);
const sources = ['agent', 'server', 'checks', 'proto']
  .flatMap(filesIn)
  .filter((path) => /\.tsx?$/.test(path));
const texts = new Map(sources.map((path) => [path, readFileSync(join(root, path), 'utf8')]));

interface Import {
  readonly from: string;
  /** Path from the root, or the name of a package. */
  readonly to: string;
}

const staticImport = /^(?:import|export)\s+(?:type\s+)?(?:[^'";]*?\sfrom\s+)?'([^']+)';/gm;
const imports = [...texts].flatMap(([from, text]) => importsOf(from, text, staticImport));

/** The first rule whose `from` matches a file says what it may import. */
const mayImport: ReadonlyArray<readonly [from: RegExp, to: RegExp]> = [
  [/^proto\//, /^proto\//],
  [/^checks\//, /^(checks|proto)\//],
  [/^agent\/gossip\/core\//, /^(agent\/gossip\/core|proto)\//],
  [/^server\/raft\/core\//, /^(server\/raft\/core|proto)\//],
  [/^server\//, /^(server|proto)\//],
  [/^agent\/(cli|run\/daemon)\//, /./],
  [
    /^agent\/(ui|api\/text)\//,
    /^(agent\/(ui|api\/text|api\/client)|proto)\/|^agent\/api\/http\/.*-schemas\.ts$/,
  ],
  [/^agent\//, /^(agent\/(?!run\/daemon\/)|checks\/|proto\/)/],
];

/** The parts of a folder, from the lowest to the highest. Each may import only from those before it. */
const orders = {
  agent:
    'no-debugger.ts program-files.ts startup-errors.ts gossip config logger.ts link local api run ui cli package',
  server:
    'host.ts gossip-view.ts state authority.ts events notify raft readiness.ts leader api options.ts replica.ts server.ts',
  'server/state': 'catalog fsm upgrade reads',
  'server/notify':
    'now.ts notification.ts alert-list.ts records word deliver decide applied rules.ts dispatcher.ts leader-task.ts',
};

/** Packages that only one folder may import. */
const folderOf: Readonly<Record<string, RegExp>> = {
  msgpackr: /^proto\/encoding\/codec\.ts$/,
  yaml: /^agent\/config\/|^checks\/kubernetes\/kubeconfig\.ts$/,
  'age-encryption': /^agent\/cli\/backup\//,
  commander: /^agent\/cli\//,
  'dns-packet': /^agent\/api\/dns\//,
  'net-snmp': /^checks\/snmp\//,
  jose: /^server\/api\/acl\//,
  'openid-client': /^server\/api\/acl\/sso\/provider\.ts$/,
  nodemailer: /^server\/notify\/deliver\/receivers\/|^agent\/config\/kuma\/receivers\.ts$/,
  'sorted-btree': /^server\/state\/fsm\/kv\//,
  ws: /^(agent\/api\/http|proto\/remote)\//,
};

/** The steps of an upgrade use the tables, and these files above the tables use the steps. */
const usesUpgrade =
  /^server\/state\/fsm\/(fsm|command|snapshot|restore-snapshot)\.ts server\/state\/upgrade\//;

const cores = /^(agent\/gossip\/core|server\/raft\/core|server\/state\/(fsm|catalog|upgrade))\//;

test('files import only from the folders that the rules allow', () => {
  const wrong = imports.filter(({ from, to }) => {
    if (!texts.has(to)) return false;
    const rule = mayImport.find(([folder]) => folder.test(from));
    return rule !== undefined && !rule[1].test(to);
  });
  expect(wrong.map(({ from, to }) => `${from} → ${to}`)).toEqual([]);
});

test.each(Object.entries(orders))(
  'imports between the parts of %s/ run in one direction',
  (folder, order) => {
    const isInside = (path: string) => path.startsWith(`${folder}/`);
    const rankOf = (path: string) => order.split(' ').indexOf(path.slice(folder.length).split('/')[1]!);
    expect(sources.filter((path) => isInside(path) && rankOf(path) === -1)).toEqual([]);
    const upward = imports.filter(
      ({ from, to }) =>
        isInside(from) && isInside(to) && rankOf(to) > rankOf(from) && !usesUpgrade.test(`${from} ${to}`),
    );
    expect(upward.map(({ from, to }) => `${from} → ${to}`)).toEqual([]);
  },
);

test('imports between the folders of server/state/fsm/ run in one direction', () => {
  // Problems and uptime only read the catalog. They come before the commands that change it, and so cannot
  // call these commands.
  const order = [
    'acl',
    'silences',
    'events',
    'cluster',
    'liveness',
    'notify',
    'problems',
    'causes',
    'availability',
    'catalog',
    'sites',
    'enrollment',
    'applied',
    'kv',
  ];
  const isInFolder = (path: string) => /^server\/state\/fsm\/.+\//.test(path);
  const rankOf = (path: string) => order.indexOf(path.split('/')[3]!);
  expect(sources.filter((path) => isInFolder(path) && rankOf(path) === -1)).toEqual([]);
  const upward = imports.filter(
    ({ from, to }) => isInFolder(from) && isInFolder(to) && rankOf(to) > rankOf(from),
  );
  expect(upward.map(({ from, to }) => `${from} → ${to}`)).toEqual([]);
});

test('only server/state/upgrade/ knows the command levels and releases before the previous one', () => {
  const outside = [...texts].filter(([path]) => !path.startsWith('server/state/upgrade/'));
  // A number that is compared with a level, assigned to one, or named as one in a comment.
  const levels = /\b(?:\w*[lL]evel\)?(?: *(?:[<>]=?|[!=]==|=|:|\?\?) *)|[cC]ommand level )(\d+)\b/g;
  const found = outside
    // The levels of RAID, TLS and printers are something else.
    .filter(([path]) => !path.startsWith('checks/'))
    .flatMap(([path, text]) =>
      [...text.matchAll(levels)].map(([code, level]) => [path, code, Number(level)] as const),
    )
    .filter(([, , level]) => level > 0 && level <= commandLevels.previous);
  expect(found).toEqual([]);
  expect(Object.values(keyLevels).filter((level) => level <= commandLevels.previous)).toEqual([]);
  const releases =
    /\b(?:release|rollcall|upgrade (?:to|from)|(?:agent|server|backup)s? (?:of|before)) \d+\.\d/i;
  expect(outside.filter(([, text]) => releases.test(text)).map(([path]) => path)).toEqual([]);
});

test('the previous command level is that of the last release', () => {
  const last = releasesWith('formats.txt').findLast((release) => release !== ownRelease)!;
  const formats = readFileSync(pathIn(last, 'formats.txt'), 'utf8');
  expect(formats).toContain(`## command level\n${commandLevels.previous}\n`);
});

// The build of the web page replaces everything in dist/agent/ui, so compiled modules there would be missing
// at run time.
test('only the web page imports from agent/ui', () => {
  const wrong = imports.filter(({ from, to }) => to.startsWith('agent/ui/') && !from.startsWith('agent/ui/'));
  expect(wrong.map(({ from, to }) => `${from} → ${to}`)).toEqual([]);
});

test('handlers, commands and the page import only types from route schemas, which need zod', () => {
  const wrong = [...texts].filter(
    ([path, text]) =>
      /^agent\/(api|cli|ui)\//.test(path) &&
      !path.endsWith('-schemas.ts') &&
      /^import (?!type )[^;]*(-schemas|schema\/api\/(?!fields)[\w-]+)\.ts';/m.test(text),
  );
  expect(wrong.map(([path]) => path)).toEqual([]);
});

test('every route file is in the list of routes', () => {
  const listed = imports.filter(({ from }) => from === 'agent/api/http/routes.ts').map(({ to }) => to);
  const defining = sources.filter((path) => texts.get(path)!.includes('= defineRoutes('));
  expect(defining).not.toEqual([]);
  expect(defining.filter((path) => !listed.includes(path))).toEqual([]);
});

test('there are no circular imports, not even through `import()`', () => {
  const next = new Map<string, string[]>();
  const lazyImports = [...texts].flatMap(([from, text]) => importsOf(from, text, /\bimport\('([^']+)'\)/g));
  for (const { from, to } of [...imports, ...lazyImports]) {
    if (texts.has(to)) next.set(from, [...(next.get(from) ?? []), to]);
  }
  const done = new Set<string>();
  const circles: string[] = [];
  const walk = (path: string, trail: readonly string[]): void => {
    if (trail.includes(path)) circles.push([...trail.slice(trail.indexOf(path)), path].join(' → '));
    if (done.has(path) || trail.includes(path)) return;
    for (const target of next.get(path) ?? []) walk(target, [...trail, path]);
    done.add(path);
  };
  for (const path of next.keys()) walk(path, []);
  expect(circles).toEqual([]);
});

test('a package is imported in its own folder only', () => {
  const wrong = imports.filter(({ from, to }) => folderOf[to] !== undefined && !folderOf[to].test(from));
  expect(wrong.map(({ from, to }) => `${from} → ${to}`)).toEqual([]);
});

test('docs/internals/architecture.md states the subject of each folder in agent/ and server/', () => {
  const text = readFileSync(join(root, 'docs/internals/architecture.md'), 'utf8');
  const folders = new Set(sources.flatMap((path) => /^(?:agent|server)\/[^/]+(?=\/)/.exec(path) ?? []));
  expect([...folders].filter((folder) => !text.includes(`| \`${folder}/\` |`))).toEqual([]);
});

test('docs/internals/architecture.md lists the reasons to wait in the order of the code', () => {
  const text = readFileSync(join(root, 'docs/internals/architecture.md'), 'utf8');
  const section = text.split('\n## ').find((each) => each.startsWith('Why a notification waits'))!;
  expect(section.match(/(?<=^\| `)\w+/gm)).toEqual(reasons.map(({ name }) => name));
});

// Bundled code runs in another folder than its source file.
test('only program-files.ts derives paths from the location of a module', () => {
  const found = sources.filter((path) => /(?<!createRequire\()import\.meta\./.test(texts.get(path)!));
  expect(found).toEqual([expect.stringMatching(/\/program-files\.ts$/)]);
});

test.each([
  ['no I/O', /^import (?!\{ isIP\w*(, isIP\w*)* \}).* from 'node:(?!crypto')/m],
  ['no clock', /\b(Date\.now|Temporal\.Now|performance\.now|new Date\(\))/],
  ['no timer', /\b(setTimeout|setInterval|setImmediate|queueMicrotask)\(/],
  ['no randomness', /\b(Math\.random|randomBytes|randomUUID|getRandomValues)\b/],
  ['no promise', /\b(async |await |Promise[.<])/],
])('the cores and the state machine have %s', (_, forbidden) => {
  const found = [...texts]
    // This file is the interface of the gossip thread, which is asynchronous.
    .filter(([path]) => cores.test(path) && path !== 'agent/gossip/core/membership.ts')
    .filter(([, text]) => forbidden.test(withoutComments(text)))
    .map(([path]) => path);
  expect(found).toEqual([]);
});

/** The files under test/ whose code matches. */
function testsWith(pattern: RegExp): string[] {
  return filesIn('test')
    .filter((path) => path.endsWith('.ts') && path !== 'test/house.test.ts')
    .filter((path) => pattern.test(withoutComments(readFileSync(join(root, path), 'utf8'))))
    .sort();
}

test('tests have one HTTP server', () => {
  expect(testsWith(/\bhttps?\.createServer\b|^import [^;]*\bcreateServer\b[^;]*'node:https?';/m)).toEqual([
    // This benchmark measures what Node.js can do without any other code.
    'test/bench/changes/bare-server.ts',
    // This module is loaded into the agent that a benchmark measures.
    'test/bench/sweep/probe.ts',
    'test/http/server.ts',
    // These two start a service as another process, from one line of code.
    'test/interop/nomad.release.test.ts',
    'test/interop/programs/consul-lock.ts',
  ]);
});

test('tests have one launcher of real agents', () => {
  expect(testsWith(/'agent',\s+(?:'-|\.\.\.)|\}\S* agent --/)).toEqual(
    [
      // These files only run the command `agent` until it refuses or exits.
      'test/agent/cli/commands/agent.test.ts',
      'test/agent/cli/mistakes.slow.test.ts',
      'test/e2e/enrollment.test.ts',
      'test/e2e/first-steps/other-systems.test.ts',
      'test/e2e/validate.test.ts',
      'test/examples/systemd.test.ts',
      // These try the command of a package as a user types it.
      'test/e2e/packages/arm64.release.test.ts',
      'test/e2e/packages/installation.ts',
      // These start agents of Consul and Nomad.
      'test/interop/consul-acl.test.ts',
      'test/interop/nomad-process.ts',
      'test/launcher/host.ts',
    ].sort(),
  );
});

function importsOf(from: string, text: string, pattern: RegExp): Import[] {
  return [...withoutComments(text).matchAll(pattern)].map((match) => {
    const target = match[1] ?? '';
    const to = target.startsWith('.') ? normalize(join(dirname(from), target)) : packageName(target);
    return { from, to };
  });
}

function packageName(target: string): string {
  const parts = target.split('/');
  return target.startsWith('@') ? parts.slice(0, 2).join('/') : (parts[0] ?? target);
}

function withoutComments(text: string): string {
  return text.replace(/\/\*[\s\S]*?\*\//g, '').replace(/^\s*\/\/.*$/gm, '');
}
