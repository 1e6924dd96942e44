/** Keeps the list of the page's actions complete, which `test/e2e/web-page-actions.test.ts` runs in Chromium. */
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { actions } from '../../e2e/page-actions.ts';

const folder = new URL('../../../agent/ui/', import.meta.url);
const sources = readdirSync(folder, { recursive: true, encoding: 'utf8' })
  .filter((path) => /\.tsx?$/.test(path) && !path.startsWith('action/'))
  .map((path) => ({ path, text: readFileSync(new URL(path, folder), 'utf8') }));

test('each button and form of the page is in the list', () => {
  const missing = sources.filter(({ path, text }) => {
    const count = text.match(/<ActionButton|\bform\.view\(|\baction\.run\(/g)?.length ?? 0;
    return actions.filter(({ source }) => source === path).length < count;
  });
  expect(missing.map(({ path }) => path)).toEqual([]);
});

test('only the login has a form of its own, or sends a change that is not repeated safely', () => {
  const bypasses = /<form |\brequest(<.*>)?\((?!.*\/v1\/apply\/test).*method: '(PUT|POST)'|\bfetch\(/;
  const found = sources.filter(({ text }) => bypasses.test(text)).map(({ path }) => path);
  expect(found.sort()).toEqual(['data/api.ts', 'data/sign-in.ts', 'pages/login.tsx']);
});
