/**
 * `rollcall __complete WORD…`: the command that shell completion scripts call. It completes the last word
 * from the definitions of the commands and from the names in the catalog.
 */
import type { Argument, Command, Option } from 'commander';
import { type AgentOptions, apiOf } from '../common-options.ts';
import { memberNames, type NameField, unlessFailed } from '../names.ts';
import type { Io } from '../terminal.ts';

/**
 * How long to wait for names from the agent. It is short because the shell accepts no input in the meantime.
 */
const agentTimeoutMs = 2_000;

const anyName: readonly NameField[] = ['Node', 'ServiceName', 'CheckID'];
/** The kinds of catalog names to offer for an option's value, or for a command's argument. */
const nameFields: Readonly<Record<string, readonly NameField[]>> = {
  '--node': ['Node'],
  '--service': ['ServiceName'],
  '--check': ['CheckID'],
  ack: ['Node'],
  checks: anyName,
  'force-leave': ['Node'],
  events: anyName,
  history: anyName,
  members: ['Node'],
  problems: anyName,
  run: ['ServiceName', 'CheckID'],
  why: ['Node'],
};

/** The parser state after the words that precede the word being completed. */
interface Position {
  command: Command;
  /** The option that still needs its value. */
  option: Option | undefined;
  argumentCount: number;
  readonly values: Record<string, string>;
}

/**
 * Prints lines of `VALUE` or `VALUE\tDESCRIPTION`. The line `:files` or `:folders` makes the shell complete
 * paths.
 */
export async function complete(program: Command, words: readonly string[], io: Io): Promise<void> {
  const split = words.flatMap((word) => /^(--[^=]+)=(.*)$/s.exec(word)?.slice(1) ?? [word]);
  const current = split.pop() ?? '';
  const flag = /^--[^=]+=/.exec(words.at(-1) ?? '')?.[0] ?? '';
  const found = await candidates(positionAfter(program, split), current, io);
  if (typeof found === 'string') return io.print(`${found}\n`);
  const matching = found.filter((line) => line.startsWith(current));
  await io.print(matching.map((line) => `${flag}${line}\n`).join(''));
}

function positionAfter(program: Command, words: readonly string[]): Position {
  const at: Position = { command: program, option: undefined, argumentCount: 0, values: {} };
  for (const word of words) {
    const inner = at.command.commands.find((command) => command.name() === word);
    if (at.option !== undefined) {
      at.values[at.option.attributeName()] = word;
      at.option = undefined;
    } else if (word.startsWith('-')) {
      at.option = at.command.options.find(
        ({ long, short, required }) => required && [long, short].includes(word),
      );
    } else if (inner !== undefined) at.command = inner;
    else at.argumentCount++;
  }
  return at;
}

type Candidates = readonly string[] | ':files' | ':folders';

async function candidates(at: Position, current: string, io: Io): Promise<Candidates> {
  const { command, option, argumentCount } = at;
  if (option !== undefined) return valuesOf(option, at, current, io);
  const help = command.createHelp();
  const flags = help.visibleOptions(command).map(({ long, description }) => `${long}\t${description}`);
  if (current.startsWith('-')) return flags;
  if (command.commands.length > 0)
    return command.commands.map((inner) => `${inner.name()}\t${inner.description()}`);
  const argument = command.registeredArguments.find(
    ({ variadic }, index) => variadic || index === argumentCount,
  );
  return argument === undefined ? flags : valuesOf(argument, at, current, io);
}

async function valuesOf(
  target: Option | Argument,
  { command, values }: Position,
  current: string,
  io: Io,
): Promise<Candidates> {
  if (target.argChoices !== undefined) return target.argChoices;
  const usage = 'flags' in target ? target.flags : `<${target.name()}>`;
  if (/<(file|path)/.test(usage)) return ':files';
  if (/<(folder|directory)>/.test(usage)) return ':folders';
  const fields = nameFields['flags' in target ? `--${target.name()}` : command.name()];
  const usesAgent = command.options.some(({ long }) => long === '--http-addr');
  return fields !== undefined && usesAgent ? readNames(fields, current, values, io) : [];
}

async function readNames(
  fields: readonly NameField[],
  prefix: string,
  options: AgentOptions,
  io: Io,
): Promise<string[]> {
  const api = apiOf(options, { ...io, signal: AbortSignal.timeout(agentTimeoutMs) });
  const [members = [], catalog] = await Promise.all([
    // The member list is available even without servers, but has no remote hosts and no sites.
    fields.includes('Node') ? memberNames(api) : [],
    unlessFailed(api.json('/v1/lists/names', { field: fields, prefix })),
  ]);
  return [...new Set([...members, ...(catalog?.Names ?? [])])]
    .filter((name) => /^\P{Cc}+$/u.test(name))
    .sort();
}
