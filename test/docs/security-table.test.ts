/** Each row of the table in the security reference needs a test, which `security-table.ts` names. */
import { expect, test } from 'vitest';
import { read, sectionOf } from './documents.ts';
import { testsOfRows } from './security-table.ts';

const section = sectionOf(read('docs/reference/security.md'), 'What a stolen host and a stranger can do');
const [introduction = '', body = ''] = section.split('| --- | --- | --- |\n');
const rows = body.trim().split('\n');

test('the section has one table, and each row names a defined attacker and has one sentence', () => {
  const attackers = introduction.match(/(?<=^- An? \*\*)[^*]+/gm)!.join('|');
  const form = new RegExp(`^\\| (${attackers}) \\| (\\*\\*can\\*\\*|cannot) \\| ([^.|]|\\.\\S)+\\. \\|$`);
  expect(rows.length).toBeGreaterThan(30);
  for (const row of rows) expect.soft(row).toMatch(form);
});

test('each row has one entry in the list of tests', () => {
  const phrases = Object.keys(testsOfRows);
  for (const row of rows) {
    const found = phrases.filter((phrase) => row.includes(phrase));
    expect.soft(found, row).toHaveLength(1);
  }
});

test('each entry fits one row, and names tests that exist', () => {
  for (const [phrase, tests] of Object.entries(testsOfRows)) {
    const found = rows.filter((row) => row.includes(phrase));
    expect.soft(found, phrase).toHaveLength(1);
    expect.soft(tests, phrase).not.toEqual([]);
    for (const [file, title] of tests) {
      expect.soft(file).toMatch(/^test\/.*\.test\.ts$/);
      expect.soft(titlesIn(read(file)), phrase).toContain(title);
    }
  }
});

/** Returns the titles after `test(` and `test.each(…)(`, and so none of `test.skip` or `test.todo`. */
function titlesIn(source: string): string[] {
  return [...source.matchAll(/(?:^ *test|\))\(\s*(['"])(.+?)\1,/gm)].map(([, , title]) => title!);
}
