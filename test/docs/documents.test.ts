/**
 * Compares the names in all documents with the code. The tests in test/e2e and test/hosts run their commands.
 */

import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import type { Command } from 'commander';
import { afterAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { allRoutes } from '../../agent/api/http/routes.ts';
import { buildProgram } from '../../agent/cli/program.ts';
import { readAppliedFiles } from '../../agent/config/definitions/applied-files.ts';
import { loadConfig } from '../../agent/config/load.ts';
import { formatProblem } from '../../agent/config/problems.ts';
import { fileSchema } from '../../agent/config/schema.ts';
import { checkInput } from '../../proto/schema/definitions.ts';
import { notifySchema } from '../../proto/schema/notify/settings.ts';
import { Terminal } from '../agent/cli/harness.ts';
import { anchorsOf, blocksOf, codeSpansOf, documents, proseOf, read, root } from './documents.ts';
import { sampleMetrics } from './reference/metrics.ts';

const folder = mkdtempSync(join(tmpdir(), 'rollcall-documents-'));
afterAll(() => rmSync(folder, { recursive: true }));

/**
 * Checks all items that `find` returns for any document. `atLeast` notices a pattern that no longer finds
 * them.
 */
async function expectAll(
  atLeast: number,
  find: (markdown: string, document: string) => readonly string[],
  isRight: (item: string, document: string) => boolean | Promise<boolean>,
): Promise<void> {
  const found = documents.flatMap((document) =>
    find(read(document), document).map((item) => ({ document, item })),
  );
  for (const { document, item } of found)
    expect.soft(await isRight(item, document), `${document}: ${item}`).toBe(true);
  expect(found.length).toBeGreaterThanOrEqual(atLeast);
}

test('the index links to every document, and CONTRIBUTING.md to the internal ones', () => {
  const linked = [
    ...['README.md', ...linksOf(read('docs/README.md'))].map((link) => `docs/${link}`),
    ...linksOf(read('CONTRIBUTING.md')).filter((link) => link.startsWith('docs/internals/')),
  ];
  expect(documents.filter((path) => path.startsWith('docs/') && !linked.includes(path))).toEqual([]);
});

test('no installed page links to a page for contributors, which the packages leave out', () => {
  for (const path of documents.filter((each) => /^docs\/(?!internals\/)/.test(each)))
    expect
      .soft(
        linksOf(read(path)).filter((link) => /internals\/|CONTRIBUTING/.test(link)),
        path,
      )
      .toEqual([]);
});

test('each guide and tutorial with commands is named by a test that follows documents', () => {
  const code = ['test/e2e', 'test/hosts', 'test/kubernetes', 'test/network']
    .flatMap((tests) =>
      readdirSync(root + tests, { recursive: true, encoding: 'utf8' }).map((name) => `${tests}/${name}`),
    )
    .filter((path) => path.endsWith('.ts'))
    .map(read)
    .filter((source) => /\b(follow|documentedBlocks?|documentedCommand)\(/.test(source))
    .join('\n')
    // A comment that names a page does not run its commands.
    .replace(/^\s*(\/\/|\/?\*).*/gm, '');
  const guides = documents.filter(
    (path) => /^docs\/(how-to|tutorials)\//.test(path) && textsOf(read(path), 'sh').length > 0,
  );
  const isNamed = (path: string) => code.includes(path) || code.includes(`'${basename(path)}`);
  expect(guides.length).toBeGreaterThan(25);
  expect(guides.filter((path) => !isNamed(path))).toEqual([]);
});

test('only the pages for contributors name source files', () => {
  const forUsers = documents.filter((path) => !/^(CONTRIBUTING|docs\/internals\/)/.test(path));
  // The commands that repeat a measurement are in blocks, and may name the benchmark.
  const sourceFile = /(?<![\w-]|examples\/)(agent|server|checks|proto|test)\/[\w./-]+\.ts\b/g;
  for (const path of forUsers) {
    const visible = proseOf(read(path)).replace(/<!--.*?-->/gs, '');
    expect.soft(visible.match(sourceFile) ?? [], path).toEqual([]);
  }
});

test('links lead to files and headings that exist', () =>
  expectAll(100, linksOf, (link, document) => {
    const [path, anchor] = link.split('#');
    const target = path ? join(dirname(document), path) : document;
    return existsSync(root + target) && (anchor === undefined || anchorsOf(read(target)).includes(anchor));
  }));

test('the documents that messages, packages and comments name exist', () => {
  const links = ['agent', 'server', 'checks', 'proto', 'examples']
    .flatMap((name) => readdirSync(root + name, { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'utf8'))
    .flatMap((text) => text.match(/\bdocs\/[\w/-]+\.md(#[\w-]+)?/g) ?? []);
  expect(links.length).toBeGreaterThan(30);
  for (const link of new Set(links)) {
    const [path, anchor] = link.split('#');
    expect.soft([undefined, ...anchorsOf(read(path!))], link).toContain(anchor);
  }
});

test('the files and folders that documents name exist', () =>
  expectAll(
    100,
    (markdown) =>
      codeSpansOf(markdown).filter((span) =>
        /^(agent|server|checks|proto|test|examples|docs)\/[\w./-]*$/.test(span),
      ),
    (path) => existsSync(root + path),
  ));

test('YAML blocks are valid configuration', () =>
  expectAll(
    20,
    (markdown) => textsOf(markdown, 'yaml'),
    async (text) => {
      const file = join(folder, 'block.yaml');
      writeFileSync(file, text);
      const { problems } = await loadConfig({ paths: [file], flags: {}, partial: true });
      // Warnings name the secrets and programs that this machine does not have.
      const errors = problems.filter(({ level }) => level === 'error');
      expect.soft(errors.map(formatProblem)).toEqual([]);
      return errors.length === 0;
    },
  ));

test('YAML blocks for rollcall apply are valid', () =>
  expectAll(
    3,
    (markdown) => textsOf(markdown, 'yaml apply'),
    async (text) => {
      const file = join(folder, 'applied.yaml');
      writeFileSync(file, text);
      const { problems } = await readAppliedFiles([file]);
      expect.soft(problems.map(formatProblem)).toEqual([]);
      return problems.length === 0;
    },
  ));

test('the right column of translation tables has valid keys and values', () =>
  expectAll(
    50,
    (markdown, document) =>
      (document.includes('moving-from') ? (markdown.match(/[^|\n]+\|$/gm) ?? []) : [])
        .flatMap(codeSpansOf)
        // References and address templates are resolved before the schema applies.
        .filter((span) => /^\w+: /.test(span) && !/\$\{|\{\{/.test(span)),
    (span) => {
      const value = parse(span);
      const asRoute = notifySchema.safeParse({ routes: [{ receiver: 'ops', ...value }] });
      return [fileSchema.safeParse(value), checkInput.safeParse(value), asRoute].some(
        ({ success }) => success,
      );
    },
  ));

test('commands and their options exist', async () => {
  const program = await buildProgram(new Terminal(), () => true);
  await expectAll(100, commandsOf, (line) => isCommand(program, line));
});

test.each(['rnu', 'list', 'rnu backup -- true'])(
  'cron-jobs %s is noticed as a wrong command',
  async (words) => {
    const program = await buildProgram(new Terminal(), () => true);
    expect(isCommand(program, `rollcall cron-jobs ${words}`)).toBe(false);
  },
);

/**
 * The jobs that documents name in `rollcall cron-jobs NAME`. Any other word there is a misspelled subcommand.
 */
const exampleJobs = ['backup'];

function isCommand(program: Command, line: string): boolean {
  let command = program;
  for (const word of line.split(/\s+/).slice(1)) {
    if (!/^[a-z][a-z-]*$/.test(word) || command.commands.length === 0) break;
    const inner = command.commands.find((candidate) => candidate.name() === word);
    if (command.name() === 'cron-jobs' && exampleJobs.includes(word)) break;
    if (inner === undefined) return false;
    command = inner;
  }
  const known = ['--help', ...command.options.map(({ long }) => long)];
  // What follows `--` belongs to another program.
  return (line.split(' -- ')[0]!.match(/--[a-z][a-z-]*/g) ?? []).every((option) => known.includes(option));
}

test('paths of the HTTP API exist', () => {
  const routes = [...Object.keys(allRoutes).map((key) => key.split(' ')[1]!), '/v1/openapi.json'];
  return expectAll(
    100,
    (markdown) => markdown.match(/(?<=[` ]|:8500)\/v1\/[\w/.-]*[\w/]/g) ?? [],
    (path) =>
      routes.some((route) => {
        const [prefix = '', parameter] = route.split('{');
        return (
          `${route}/`.startsWith(path.replace(/\/?$/, '/')) ||
          (parameter !== undefined && prefix !== '/' && path.startsWith(prefix))
        );
      }),
  );
});

test('metrics exist', async () => {
  const metrics = Object.values(await sampleMetrics()).flat();
  await expectAll(
    30,
    (markdown) => markdown.match(/\brollcall_[a-z_]*[a-z]\b/g) ?? [],
    (found) => metrics.some(({ name }) => name === found),
  );
});

function linksOf(markdown: string): string[] {
  return [...proseOf(markdown).matchAll(/\]\((?!\w+:)([^)]+)\)/g)].map(([, link]) => link!);
}

function textsOf(markdown: string, wanted: string): string[] {
  return blocksOf(markdown).flatMap(({ language, text }) => (language === wanted ? [text] : []));
}

function commandsOf(markdown: string): string[] {
  const lines = textsOf(markdown, 'sh').flatMap((text) => text.replaceAll('\\\n', '').split('\n'));
  return [...lines, ...codeSpansOf(markdown)].flatMap(
    (line) => /^(?:sudo (?:-u \w+ )?)?(rollcall [^|>#&]+)/.exec(line)?.[1] ?? [],
  );
}
