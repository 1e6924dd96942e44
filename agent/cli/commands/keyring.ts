/** `rollcall keyring …` */
import { Command } from 'commander';
import { joinNames } from '../../../proto/wording/join-names.ts';
import type { Rotation } from '../../api/http/consul/keyring-schemas.ts';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { followRotation } from '../follow-key-rotation.ts';
import { printTable } from '../output/table.ts';
import { Exit, exitFailed, exitUsage, type Io, stripControlChars } from '../terminal.ts';

interface RotateOptions extends SharedOptions {
  readonly to?: string;
  readonly resume?: boolean;
  readonly abort?: boolean;
  readonly status?: boolean;
}

const path = '/v1/operator/keyring';
const rotationPath = '/v1/agent/key-rotation';

export function command(io: Io): Command {
  const keyring = new Command().usage('<list|install|use|remove|rotate> [options]');
  const add = (name: string, description: string) =>
    withAgent(keyring.command(name)).description(description);
  add('list', 'List the keys and how many members have them installed.').action(
    async (options: SharedOptions) => list(options, io),
  );
  const change = (name: string, description: string, method: 'post' | 'put' | 'delete', done: string) =>
    add(name, description)
      .argument('<key>', '16, 24 or 32 bytes in base64')
      .action(async (key: string, options: SharedOptions) => {
        const body = JSON.stringify({ Key: key });
        await apiOf(options, io)[method](path, {}, body);
        if (options.format === 'json') return printJson(io, { Key: key, Done: name });
        await io.print(`${done}\n`);
      });
  change('install', 'Install a new key on all members.', 'post', 'Installed the key on all members.');
  change(
    'use',
    'Change the primary key, which encrypts messages.',
    'put',
    'Changed the primary key on all members.',
  );
  change(
    'remove',
    'Remove a key that is not the primary key.',
    'delete',
    'Removed the key from all members.',
  );
  add('rotate', 'Replace the key on all members: install, use, remove.')
    .option('--to <key>', 'new key; without it one is generated')
    .option('--resume', 'resume an interrupted rotation')
    .option('--abort', 'go back to the old key')
    .option('--status', 'show the state of the rotation')
    .addHelpText('after', '\nThe agent rotates the key. It continues if this command is interrupted.')
    .action(async (options: RotateOptions) => rotate(options, io));
  return keyring;
}

async function list(options: SharedOptions, io: Io): Promise<void> {
  const [pool] = await apiOf(options, io).json(path, { rings: '' });
  if (pool === undefined) throw new Exit(exitFailed, 'the agent returned no keyring');
  if (options.format === 'json') return printJson(io, pool);
  const { Keys, NumNodes, Messages = {}, Rings = {} } = pool;
  const rings = Object.entries(Rings);
  const rows = Object.entries(Keys).map(([key, count]) => {
    const primaries = rings.filter(([, [primary]]) => primary === key).length;
    const missing = rings.filter(([, ring]) => !ring.includes(key)).map(([name]) => name);
    return [key, `${count}/${NumNodes}`, `${primaries}/${NumNodes}`, joinNames(missing)];
  });
  await printTable(io, ['Key', 'Installed', 'Primary', 'Missing on'], rows);
  for (const [name, message] of Object.entries(Messages))
    await io.print(`${stripControlChars(name)}: ${stripControlChars(message)}\n`);
}

async function rotate(options: RotateOptions, io: Io): Promise<void> {
  const api = apiOf(options, io);
  if ([options.to, options.resume, options.abort, options.status].filter(Boolean).length > 1) {
    throw new Exit(exitUsage, 'use only one of --to, --resume, --abort and --status');
  }
  if (options.status) return showRotation(await api.json(rotationPath), options, io);
  if (options.abort) await api.delete(rotationPath);
  else if (options.resume) await api.put(rotationPath, { resume: '' });
  else await api.put(rotationPath, {}, JSON.stringify(options.to === undefined ? {} : { Key: options.to }));
  const end = await io.progress('Rotating the key', () =>
    followRotation(
      () => api.json(rotationPath),
      (line) => (options.format === 'json' ? Promise.resolve() : io.print(`${line}\n`)),
    ),
  );
  if (options.format === 'json') await printJson(io, end);
  if (end.State !== 'done')
    throw new Exit(exitFailed, stripControlChars(`the rotation was interrupted: ${end.Reason}`));
}

async function showRotation(rotation: Rotation, options: RotateOptions, io: Io): Promise<void> {
  if (options.format === 'json') return printJson(io, rotation);
  const { State, Step, Reason } = rotation;
  const detail = [Step === '' ? '' : `at "${Step}"`, Reason].filter((part) => part !== '').join(': ');
  await io.print(
    `${stripControlChars(State === 'none' ? 'no rotation' : State)}${detail && ` ${stripControlChars(detail)}`}\n`,
  );
}
