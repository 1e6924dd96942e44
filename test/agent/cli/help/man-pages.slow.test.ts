import { execFileSync } from 'node:child_process';
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { manPages } from '../../../../agent/cli/help/man-pages.ts';
import { buildProgram } from '../../../../agent/cli/program.ts';
import { describeWithPeers } from '../../../peers.ts';
import { Terminal } from '../harness.ts';

const flagsOf = ({ options, commands }: Command): string[] => [
  ...options.map(({ flags }) => flags),
  ...commands.flatMap(flagsOf),
];

describeWithPeers('man pages', ['mandoc'], () => {
  test('each page renders without warnings, and has all options and the examples', async () => {
    const program = await buildProgram(new Terminal(), () => true);
    const pages = manPages(program, new Date(0));
    // Bold characters are printed twice, with a backspace between them.
    const render = (name: string) =>
      execFileSync('mandoc', ['-Tutf8', '-Wwarning'], {
        input: pages.get(`${name}.1`),
        encoding: 'utf8',
      }).replaceAll(/.[\b]/g, '');
    const index = render('rollcall');
    for (const command of program.commands) {
      const text = render(`rollcall-${command.name()}`);
      for (const flags of flagsOf(command)) expect(text).toContain(flags);
      expect(index).toContain(`rollcall-${command.name()}(1)`);
    }
    expect(render('rollcall-completion')).toContain('source <(rollcall completion bash)');
  });
});
