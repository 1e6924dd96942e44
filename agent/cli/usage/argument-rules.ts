/**
 * Rules that make each argument either take effect or be refused. `program.ts` applies them to all commands,
 * so a new command or option needs no code for them. commander itself refuses unknown options and surplus
 * arguments.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Command, Option } from 'commander';
import { Exit, exitUsage } from '../terminal.ts';

/** Makes the parsing of `command` throw `Exit` if a rule is broken. Subcommands need their own call. */
export function enforceArgumentRules(command: Command): void {
  for (const option of command.options) {
    const key = option.attributeName();
    const texts: string[] = [];
    let before: unknown;
    // commander's own listener, which parses and stores the value, runs between these two listeners.
    (command as Command & NodeJS.EventEmitter).prependListener(`option:${option.name()}`, (text: unknown) => {
      before = isGiven(command, option) ? structuredClone(command.getOptionValue(key)) : undefined;
      if (typeof text !== 'string') return;
      requireValue(command, option, text);
      requireNewKey(option, texts, text);
      texts.push(text);
    });
    command.on(`option:${option.name()}`, () => {
      if (before === undefined || contains(command.getOptionValue(key), before)) return;
      const forms = command.options.filter((each) => each.attributeName() === key).map(({ long }) => long);
      // Leave out the values, because they may be secrets.
      throw new Exit(exitUsage, `${forms.join(' or ')} can be given only once`);
    });
  }
  command.hook('preAction', (_, running) => {
    requireNeededOptions(command);
    // A command parses its own options even if they follow the name of a subcommand.
    const unused = givenOptions(command).find(
      ({ long }) => !running.options.some((own) => own.long === long),
    );
    if (unused !== undefined)
      throw new Exit(exitUsage, `${unused.long} has no effect with ${running.name()}`);
  });
}

function isGiven(command: Command, option: Option): boolean {
  return command.getOptionValueSource(option.attributeName()) === 'cli';
}

/** Returns the options that are on the command line, without those that only have their default. */
export function givenOptions(command: Command): Option[] {
  return command.options.filter((option) => isGiven(command, option));
}

/** Whether the value of a repeated option still has everything that the earlier occurrences gave. */
function contains(value: unknown, before: unknown): boolean {
  if (isDeepStrictEqual(value, before)) return true;
  const [items, earlier] = [itemsOf(value), itemsOf(before)];
  return earlier.length > 0 && earlier.every((one) => items.some((item) => isDeepStrictEqual(item, one)));
}

function itemsOf(value: unknown): unknown[] {
  if (typeof value !== 'object' || value === null) return [];
  return Symbol.iterator in value ? [...(value as Iterable<unknown>)] : Object.entries(value);
}

/**
 * Refuses what an unset shell variable leaves behind. `--by $WHO --dry-run` would take `--dry-run` as the
 * name, and `--node "$HOST"` would select all nodes.
 */
function requireValue(command: Command, { long, flags }: Option, text: string): void {
  if (text === '--help' || command.options.some((other) => other.long === text))
    throw new Exit(exitUsage, `${long} needs a value, but is followed by the option ${text}`);
  if (text === '' && /<(name|id|pattern|tag|folder|time|duration)>/.test(flags))
    throw new Exit(exitUsage, `${long} must not be empty`);
}

/** Refuses two values for one key of an option such as `--label <name=value>`. */
function requireNewKey({ long, flags }: Option, earlier: readonly string[], text: string): void {
  const [key] = text.split('=');
  if (/<\w+=\w+>/.test(flags) && earlier.some((other) => other !== text && other.startsWith(`${key}=`)))
    throw new Exit(exitUsage, `${long} can be given only once for "${key}"`);
}

/**
 * Refuses an option whose description begins with `with --x:` or `with --x or --y:`, unless one of those is
 * given.
 */
function requireNeededOptions(command: Command): void {
  const given = givenOptions(command);
  for (const { long, description } of given) {
    const needed = /^with (--[\w-]+(?: or --[\w-]+)*):/.exec(description)?.[1];
    if (needed?.split(' or ').some((flag) => given.some((other) => other.long === flag)) === false)
      throw new Exit(exitUsage, `${long} needs ${needed}`);
  }
}

/**
 * For a command that runs a program: throws `Exit` if rollcall has taken a word from the program's arguments,
 * as it would take `--timeout 5s` in `lock KEY backup.sh --timeout 5s`. `argv` is the whole command line.
 */
export function requireWholeProgram(command: Command, argv: readonly string[]) {
  if (!runsProgram(command, argv)) return;
  const words: string[] = command.processedArgs.at(-1);
  if (!isDeepStrictEqual(words, argv.slice(argv.length - words.length)))
    throw new Exit(exitUsage, `put the options of rollcall first, and write -- before ${words[0]}`);
}

export const notStartedText = 'The program was not started.';

/**
 * Whether the last words of the command line `argv` are a program to run, as with `lock` and `cron-jobs run`.
 * An optional program, as that of `maint`, needs `--`.
 */
export function runsProgram({ registeredArguments }: Command, argv: readonly string[]): boolean {
  const last = registeredArguments.at(-1);
  return last?.name() === 'command' && last.variadic && (last.required || argv.includes('--'));
}
