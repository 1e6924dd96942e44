import { Command } from 'commander';
import { expect, test } from 'vitest';
import { manPages } from '../../agent/cli/help/man-pages.ts';

test.each([
  ['a wrapped sentence is one paragraph', '\nRun it after\nthe upgrade.', '.PP\nRun it after\nthe upgrade.'],
  ['an empty line begins a paragraph', '\nOne.\n\nTwo.', '.PP\nOne.\n.PP\nTwo.'],
  [
    'indented lines are an example',
    '\nTry:\n  one\n  two\nDone.',
    '.PP\nTry:\n.nf\n  one\n  two\n.fi\n.PP\nDone.',
  ],
  ['a wrapped line that begins with a dot is text', '\nInstall the\n.deb', '.PP\nInstall the\n\\&.deb'],
])('%s', (_, help, expected) => {
  const program = new Command('tool').description('Does it.').addHelpText('after', help);
  const page = manPages(program, new Date(0)).get('tool.1');
  expect(page).toContain(`.SH DESCRIPTION\nDoes it.\n${expected}\n.SH OPTIONS`);
});
