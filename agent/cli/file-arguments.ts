/** Rules for the arguments and options that name a file or folder, such as `<file>` and `--config <path>`. */
import { lstat } from 'node:fs/promises';
import type { Command } from 'commander';
import { Exit, exitUsage } from './terminal.ts';

const pathPlaceholder = /[<[](file|path|folder|directory)\b/;
/** The options whose file is read once from start to end, so that the file may be a pipe. */
const optionsForPipes = ['--token-file', '--identity'];

/**
 * Makes a command and its subcommands refuse `-` as a path, so that none uses a file with that name. An
 * argument that gives `-` a meaning says so in its help, after a semicolon: "new file; - writes to standard
 * output".
 */
export function refuseDashAsPath(command: Command): Command {
  const refuses = (usage: string, help: string) => pathPlaceholder.test(usage) && !help.includes('; - ');
  const refusal = (name: string) => {
    const advice = optionsForPipes.includes(name) ? 'give a path, or /dev/stdin for a pipe' : 'give a path';
    return new Exit(exitUsage, `${name} does not take "-" for standard input or output: ${advice}`);
  };
  for (const inner of command.commands) refuseDashAsPath(inner);
  for (const option of command.options.filter(({ flags, description }) => refuses(flags, description))) {
    command.on(`option:${option.name()}`, (value: string) => {
      if (value === '-') throw refusal(`--${option.name()}`);
    });
  }
  return command.hook('preAction', () => {
    for (const [at, argument] of command.registeredArguments.entries()) {
      const name = `<${argument.name()}>`;
      const values = command.args.slice(at, argument.variadic ? undefined : at + 1);
      if (refuses(name, argument.description) && values.includes('-')) throw refusal(name);
    }
  });
}

/**
 * Throws `Exit` unless a new file may be renamed to this path. As root, the rename would replace /dev/null or
 * the link /dev/stdout.
 */
export async function requireReplaceable(path: string): Promise<void> {
  if ((await lstat(path).catch(() => null))?.isFile() === false)
    throw new Exit(exitUsage, `${path} is a folder, a link or a device: name a regular file`);
}
