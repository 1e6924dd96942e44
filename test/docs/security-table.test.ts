/**
 * Each row of the table in the security reference ends with one or more comments `<!-- FILE: TITLE -->`,
 * which name its tests.
 */
import { expect, test } from 'vitest';
import { read, sectionOf } from './documents.ts';

const section = sectionOf(read('docs/reference/security.md'), 'What a stolen host and a stranger can do');
const [introduction = '', body = ''] = section.split('| --- | --- | --- |\n');
const rows = body.trim().split('\n');

test('the section has one table, and each row names a defined attacker and has one sentence', () => {
  const attackers = introduction.match(/(?<=^- An? \*\*)[^*]+/gm)!.join('|');
  const form = new RegExp(`^\\| (${attackers}) \\| (\\*\\*can\\*\\*|cannot) \\| ([^.|]|\\.\\S)+\\. \\|$`);
  expect(rows.length).toBeGreaterThan(30);
  for (const row of rows) expect.soft(row.replace(/<!--.*?--> /g, '')).toMatch(form);
});

test('each row names a test that exists', () => {
  for (const row of rows) {
    const references = [...row.matchAll(/<!-- (\S+): (.+?) -->/g)];
    expect.soft(references, row).not.toEqual([]);
    for (const [, file = '', title] of references) {
      expect.soft(file).toMatch(/^test\/.*\.test\.ts$/);
      expect.soft(titlesIn(read(file)), row).toContain(title);
    }
  }
});

/** Returns the titles after `test(` and `test.each(…)(`, and so none of `test.skip` or `test.todo`. */
function titlesIn(source: string): string[] {
  return [...source.matchAll(/(?:^ *test|\))\(\s*(['"])(.+?)\1,/gm)].map(([, , title]) => title!);
}
