import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { buildProgram } from '../../../agent/cli/program.ts';
import { rollcall, Terminal } from './harness.ts';

/** Returns a command line with `-` for each path that a command or its subcommands take. */
function linesOf(command: Command, words: string[]): string[] {
  const isPath = /file|path|folder|dir/;
  const options = command.options.filter(({ flags, required }) => required && isPath.test(flags));
  return [
    ...options.map(({ long }) => [...words, long, '-'].join(' ')),
    ...command.registeredArguments
      .filter((each) => isPath.test(each.name()))
      .map(() => [...words, '-'].join(' ')),
    ...command.commands.flatMap((inner) => linesOf(inner, [...words, inner.name()])),
  ];
}

test('every path of every command refuses "-", unless it means standard input or output', async () => {
  const supported = ['apply -', 'backup -', 'restore -', 'acl token create --secret-file -'];
  const lines = linesOf(await buildProgram(new Terminal(), () => true), []);
  expect(lines).toEqual(expect.arrayContaining(supported));
  const refusal = { code: 2, error: expect.stringContaining('does not take "-"') };
  for (const line of [...lines.filter((each) => !supported.includes(each)), 'validate a.yaml -'])
    expect(await rollcall(line.split(' ')), line).toMatchObject(refusal);
});

test('a backup is not written to a terminal, or together with JSON', async () => {
  const terminal = { columns: 80, rows: 24, colors: false };
  expect((await rollcall(['backup', '-'], {}, undefined, terminal)).error).toContain('redirect the output');
  expect((await rollcall(['backup', '-', '--format', 'json'])).error).toContain('cannot both use');
});
