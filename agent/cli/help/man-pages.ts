/**
 * Man pages from the definitions of the commands: rollcall(1), and one page for each command with its
 * subcommands.
 */
import type { Command, Option } from 'commander';
import { connectionGroup } from '../common-options.ts';

type Item = readonly [term: string, description: string];

const exitCodes: readonly Item[] = [
  ['0', 'Success.'],
  ['1', 'The command failed.'],
  ['2', 'Wrong usage, such as an unknown option.'],
];
const variables: readonly Item[] = [
  ['ROLLCALL_HTTP_ADDR', 'Address of the agent. CONSUL_HTTP_ADDR also works, except on an enrolled host.'],
  ['ROLLCALL_HTTP_TOKEN', 'ACL token. CONSUL_HTTP_TOKEN also works.'],
  ['ROLLCALL_JOIN_TOKEN', 'Token for rollcall enroll; ROLLCALL_JOIN_TOKEN_FILE names a file with it.'],
  ['NO_COLOR', 'Turns colors off.'],
];

/** Returns the roff text of each man page, keyed by file name. `program` must have all commands loaded. */
export function manPages(program: Command, date: Date): Map<string, string> {
  const page = (command: Command, rest: readonly string[]): [string, string] => {
    const name = pathOf(command).join('-');
    const lines = [
      `.TH ${name.toUpperCase()} 1 ${date.toISOString().slice(0, 10)} "rollcall ${program.version()}"`,
      // Turn hyphenation off, because an option that is split across lines could not be copied.
      '.nh',
      '.ad l',
      ...section('NAME', [`${roff(name)} \\- ${roff(command.description().replace(/\.$/, ''))}`]),
      ...section('SYNOPSIS', [usageOf(command)]),
      ...section('DESCRIPTION', descriptionOf(command)),
      ...section('OPTIONS', optionsOf(command)),
      ...rest,
    ];
    return [`${name}.1`, `${lines.join('\n')}\n`];
  };
  const index = program.commands.map(
    (command): Item => [`rollcall-${command.name()}(1)`, command.description()],
  );
  return new Map([
    page(program, [
      ...section('COMMANDS', items(index)),
      ...section('ENVIRONMENT', items(variables)),
      ...section('EXIT STATUS', items(exitCodes)),
    ]),
    ...program.commands.map((command) =>
      page(command, [
        ...section('COMMANDS', command.commands.flatMap(subcommand)),
        ...section('CONNECTION OPTIONS', connectionOptionsOf(command)),
        ...section('SEE ALSO', ['.BR rollcall (1)']),
      ]),
    ),
  ]);
}

function subcommand(command: Command): string[] {
  if (command.commands.length > 0) return command.commands.flatMap(subcommand);
  return [`.SS ${usageOf(command)}`, ...descriptionOf(command), ...optionsOf(command)];
}

function pathOf(command: Command): string[] {
  return [...(command.parent === null ? [] : pathOf(command.parent)), command.name()];
}

function usageOf(command: Command): string {
  return `\\fB${roff(pathOf(command).join(' '))}\\fR ${roff(command.usage())}`;
}

/**
 * Returns a command's description followed by its `addHelpText` text. commander has no getter for that text,
 * so this captures the help output. Indented lines are formatted as examples.
 */
function descriptionOf(command: Command): string[] {
  let text = '';
  const output = { ...command.configureOutput() };
  const writeOut = (part: string) => {
    text += part;
  };
  command.configureOutput({ writeOut }).outputHelp();
  command.configureOutput(output);
  // Help texts may be wrapped in mid-sentence, so only an empty line or an example ends a paragraph.
  const blocks = text.replace(command.helpInformation(), '').match(/^ .*(?:\n .*)*|^\S.*(?:\n\S.*)*/gm) ?? [];
  return [
    roff(command.description()),
    ...blocks.flatMap((block) =>
      block.startsWith(' ') ? ['.nf', roff(block), '.fi'] : ['.PP', roff(block)],
    ),
  ];
}

function optionsOf(command: Command): string[] {
  const help = command.createHelp();
  return items([
    ...help.visibleArguments(command).map((one): Item => [one.name(), help.argumentDescription(one)]),
    ...help
      .visibleOptions(command)
      .filter((one) => !isForConnection(one))
      .map((one): Item => [one.flags, help.optionDescription(one)]),
  ]);
}

function isForConnection(option: Option): boolean {
  return option.helpGroupHeading === connectionGroup;
}

/**
 * Returns the connection options of a command or of its subcommands. They are the same for all subcommands,
 * so a page lists them once.
 */
function connectionOptionsOf({ options, commands }: Command): string[] {
  const own = items(options.filter(isForConnection).map(({ flags, description }) => [flags, description]));
  return [own, ...commands.map(connectionOptionsOf)].find((lines) => lines.length > 0) ?? [];
}

function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [`.SH ${title}`, ...lines];
}

function items(list: readonly Item[]): string[] {
  return list.flatMap(([term, description]) => ['.TP', `\\fB${roff(term)}\\fR`, roff(description)]);
}

/**
 * Escapes for characters that roff would otherwise print in typographic forms, which a shell does not
 * understand when they are pasted.
 */
const escapes: Readonly<Record<string, string>> = {
  '\\': '\\e',
  '-': '\\-',
  "'": '\\(aq',
  '`': '\\(ga',
  '~': '\\(ti',
  '…': '...',
};

function roff(text: string): string {
  return text.replaceAll(/./gu, (character) => escapes[character] ?? character).replaceAll(/^\./gm, '\\&.');
}
