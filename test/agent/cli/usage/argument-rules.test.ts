/**
 * The first tests visit every command and option, so they also cover those that are added later. No action
 * runs in them.
 */
import { inspect } from 'node:util';
import { type Argument, Command, type Option } from 'commander';
import { expect, test } from 'vitest';
import { buildProgram } from '../../../../agent/cli/program.ts';
import { enforceArgumentRules } from '../../../../agent/cli/usage/argument-rules.ts';
import { messageOf } from '../../../../proto/errors.ts';
import { rollcall, Terminal } from '../harness.ts';

function commandsOf(command: Command, path: string[] = []): Array<[path: string[], command: Command]> {
  return command.commands.flatMap((inner) => {
    const own = [...path, inner.name()];
    return [[own, inner] as [string[], Command], ...commandsOf(inner, own)];
  });
}

const all = commandsOf(await buildProgram(new Terminal(), () => true));

/** Builds the command anew, because a command remembers what it has parsed. */
async function fresh(path: readonly string[]): Promise<Command> {
  const program = await buildProgram(new Terminal(), (name) => name === path[0]);
  return commandsOf(program)
    .find(([each]) => each.join() === path.join())![1]
    .action(() => {});
}

/**
 * Returns values that the parser accepts. Words of the description are tried too, for parsers with fixed
 * words.
 */
function samplesOf({ argChoices, parseArg, description }: Option | Argument): string[] {
  const usual = [
    'one=1',
    'two=2',
    'one',
    'two',
    '11',
    '12',
    '11h',
    '12h',
    '1/11h',
    '2/12h',
    '192.0.2.1',
    '192.0.2.2',
    'group:a',
    'group:b',
    'https://one.example.com',
    'https://two.example.com',
  ];
  return [...new Set(argChoices ?? [...usual, ...description.split(/[\s,;:()]+/)])].filter((text) => {
    try {
      parseArg?.(text, undefined);
      return text !== '';
    } catch {
      return false;
    }
  });
}

test('every option that is given twice keeps both values or is refused, as its help says', async () => {
  const commands = commandsOf(await buildProgram(new Terminal(), () => true));
  const withValues = commands.flatMap(([path, command]) =>
    command.options
      .filter(({ required, optional }) => required || optional)
      .map((option) => ({ path, command, option })),
  );
  expect(withValues.length).toBeGreaterThan(500);
  for (const { path, command, option } of withValues) {
    const label = `${path.join(' ')} ${option.long}`;
    const [first = '', second = ''] = samplesOf(option);
    expect(second, `samplesOf needs two values for ${label}`).not.toBe('');
    const parse = () =>
      command.parseOptions([option.short ?? option.long!, first, `${option.long}=${second}`]);
    if (!/repeat(able|ed)/.test(option.description)) {
      expect.soft(parse, label).toThrow(`${option.long} can be given only once`);
      continue;
    }
    expect.soft(parse, label).not.toThrow();
    const kept = inspect(command.getOptionValue(option.attributeName()));
    for (const text of [first, second]) expect.soft(kept, label).toContain(text.split('=')[0]);
  }
});

test('every command refuses an unknown option and a surplus argument', async () => {
  for (const [path, { options, registeredArguments }] of all) {
    const valid = [
      ...options
        .filter(({ mandatory }) => mandatory)
        .flatMap((option) => [option.long!, samplesOf(option)[0]!]),
      ...registeredArguments.map((argument) => samplesOf(argument)[0]!),
    ];
    const errorOf = async (words: string[]) =>
      (await fresh(path)).parseAsync(words, { from: 'user' }).then(() => '', messageOf);
    expect.soft(await errorOf([...valid, '--surplus']), path.join(' ')).toContain('unknown option');
    if (!registeredArguments.at(-1)?.variadic)
      expect.soft(await errorOf([...valid, 'surplus']), path.join(' ')).toContain('too many arguments');
  }
});

test.each([
  ['--color --no-color', '--color or --no-color can be given only once'],
  ['--no-color --color', '--color or --no-color can be given only once'],
  ['--split a,b --split c,d,e', '--split can be given only once'],
  ['--color inner', '--color has no effect with inner'],
  ['--no-color --no-color --split a --split a', ''],
])('a new command answers %s with "%s"', async (line, message) => {
  const command = new Command()
    .option('--color')
    .option('--no-color')
    .option('--split <list>', '', (text) => text.split(','))
    .addCommand(new Command('inner').action(() => {}))
    .action(() => {});
  enforceArgumentRules(command);
  expect(await command.parseAsync(line.split(' '), { from: 'user' }).then(() => '', messageOf)).toBe(message);
});

test.each([
  ['status -w --watch 5s', '--watch can be given only once'],
  ['events --label team=a --label team=b', '--label can be given only once for "team"'],
  ['apply --by --dry-run a.yaml', '--by needs a value'],
  ['maint --enable --service=', '--service must not be empty'],
  ['maint --disable --reason done', 'cannot be used with'],
  ['events --exec-timeout 5s', '--exec-timeout needs --exec'],
  ['events --after 5 --last 5', 'cannot be used with'],
  ['events --since 1h --until 2h', '--until must be later'],
  ['kv get a --separator :', '--separator needs --keys'],
  ['kv put a -v', "unknown option '-v'"],
  ['--version status', 'takes no arguments'],
  ['status --token a --token-file b', 'cannot be used with'],
  ['status --ca-file ca.pem', 'https://'],
  ['checks --local --stale', 'cannot be used with'],
  ['acl policy delete --id a --name b', 'cannot be used with'],
  ['acl token create --secret-file - --format json', 'prints only the secret'],
  ['doctor --dev --http-addr web-2', '--http-addr is for a running agent'],
  ['lock job backup.sh --timeout 5s', 'write -- before backup.sh'],
])(
  'rollcall %s is refused, because a part would have no effect or another meaning',
  async (line, message) => {
    const result = await rollcall(line.split(' '), { ROLLCALL_HTTP_ADDR: '127.0.0.1:1' });
    expect(result).toEqual({ code: 2, out: '', error: expect.stringContaining(message) });
  },
);
