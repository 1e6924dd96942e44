/** `rollcall kv …`: the key/value store, with the options and the output of `consul kv`. */
import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { Command, InvalidArgumentError, Option } from 'commander';
import { messageOf } from '../../../proto/errors.ts';
import { parseUint64, unquoteFlags } from '../../../proto/parse/flags-json.ts';
import { withoutLeadingSlash } from '../../../proto/schema/kv.ts';
import {
  type AgentOptions,
  apiOf,
  printJson,
  type SharedOptions,
  wholeNumber,
  withAgent,
  withConnection,
} from '../common-options.ts';
import type { Query } from '../http-api.ts';
import { formatExport, importEntries, parseExport } from '../kv/export-file.ts';
import { decodeBase64, keyPath, type Pair, readKeys } from '../kv/keys.ts';
import { Exit, exitFailed, exitUsage, type Io } from '../terminal.ts';

type Switches<Name extends string> = { readonly [Key in Name]?: boolean };
type GetOptions = SharedOptions &
  Switches<'recurse' | 'keys' | 'detailed' | 'base64' | 'stale'> & { readonly separator: string };
type WriteOptions = AgentOptions &
  Switches<'cas' | 'recurse' | 'base64' | 'acquire' | 'release'> & {
    readonly modifyIndex?: number;
    readonly flags?: string;
    readonly session?: string;
  };

const staleHelp = 'read from any server, also without a leader';
const dataHelp = '- reads standard input, @FILE reads a file';

export function command(io: Io): Command {
  const kv = new Command();
  withAgent(kv.command('get'))
    .description('Print the value of a key, or the keys with a prefix.')
    .argument('[key]', 'key; with --recurse or --keys a prefix', withoutLeadingSlash, '')
    .option('--recurse', 'print KEY:VALUE of all keys with this prefix')
    .addOption(new Option('--keys', 'print only the names').conflicts(['detailed', 'base64']))
    .option('--separator <text>', 'with --keys: cut the names after this text; "" cuts nothing', '/')
    .option('--detailed', 'also print the indexes, the flags and the session')
    .option('--base64', 'print values in base64')
    .option('--stale', staleHelp)
    .action((key: string, options: GetOptions) => get(key, options, io));
  withCas(kv.command('put'), '; 0: only if it does not exist')
    .description('Write a key.')
    .argument('<key>', 'key', withoutLeadingSlash)
    .argument('[data]', `value of at most 512 KiB; ${dataHelp}`, '')
    .option('--base64', 'the data is base64')
    .option('--flags <number>', 'unsigned 64-bit number that is stored with the value (default: 0)', uint64)
    .addOption(new Option('--acquire', 'acquire the lock of the key').conflicts(['cas', 'release']))
    .addOption(new Option('--release', 'release the lock of the key').conflicts('cas'))
    .option('--session <id>', 'session for --acquire and --release')
    .action((key: string, data: string, options: WriteOptions) => put(key, data, options, io));
  withCas(kv.command('delete'), '')
    .description('Delete a key, or the keys with a prefix.')
    .argument('<key>', 'key; with --recurse a prefix, or / for all keys')
    .addOption(new Option('--recurse', 'delete all keys with this prefix').conflicts('cas'))
    .action((key: string, options: WriteOptions) => remove(key, options, io));
  withConnection(kv.command('export'))
    .description('Print keys as JSON, in the format of `consul kv export`.')
    .argument('[prefix]', 'only keys that begin with this text', withoutLeadingSlash, '')
    .option('--stale', staleHelp)
    .action(async (prefix: string, options: GetOptions) => {
      const query = { recurse: '', stale: options.stale ? '' : undefined };
      await io.print(formatExport(await read(prefix, query, options, io)));
    });
  withConnection(kv.command('import'))
    .description('Write the keys of an export. Other keys stay.')
    .argument('<data>', `JSON; ${dataHelp}`)
    .option('--prefix <prefix>', 'put this text and a slash before each key', withoutLeadingSlash, '')
    .action(async (data: string, options: AgentOptions & { prefix: string }) => {
      const prefix = options.prefix.replace(/[^/]$/, '$&/');
      const entries = parseExport((await readData(data)).toString(), prefix);
      const api = apiOf(options, io).inBackground();
      let written = 0;
      await io.progress(
        () => `Importing: ${written} of ${entries.length} keys`,
        () =>
          importEntries(api, entries, (count) => {
            written = count;
          }),
      );
      await io.print(`Imported ${written} ${written === 1 ? 'key' : 'keys'}.\n`);
    });
  return kv;
}

function withCas(subcommand: Command, more: string): Command {
  subcommand
    .option('--cas', 'only if the key still has the index of --modify-index')
    .option('--modify-index <index>', `ModifyIndex for --cas${more}`, wholeNumber);
  return withConnection(subcommand);
}

/**
 * Reads keys, and warns if ACLs hid some of them, so that nobody mistakes an incomplete export for a backup.
 */
async function read<Row = Pair>(key: string, query: Query, options: AgentOptions, io: Io): Promise<Row[]> {
  const api = apiOf(options, io);
  const rows = await readKeys<Row>(api, key, query);
  if (api.wasFiltered)
    await io.printError("rollcall: the output is incomplete: the token lacks 'key:read' for some keys\n");
  return rows;
}

async function get(key: string, options: GetOptions, io: Io): Promise<void> {
  const { recurse, keys, separator, format } = options;
  const stale = options.stale ? '' : undefined;
  if (keys) {
    const names = await read<string>(key, { keys: '', separator, stale }, options, io);
    return format === 'json' ? printJson(io, names) : printLines(io, names);
  }
  if (key === '' && !recurse) throw new Exit(exitUsage, 'name a key, or use --recurse or --keys');
  const pairs = await read(key, { recurse: recurse ? '' : undefined, stale }, options, io);
  if (pairs.length === 0 && !recurse) throw new Exit(exitFailed, `there is no key ${key}`);
  if (format === 'json')
    return io.print(`${unquoteFlags(JSON.stringify(recurse ? pairs : pairs[0], null, 2))}\n`);
  const lines = pairs.map((pair, at) => {
    const value = Buffer.from(pair.Value ?? '', options.base64 ? 'utf8' : 'base64');
    const label = options.detailed
      ? `${at === 0 ? '' : '\n'}${details(pair)}`
      : recurse
        ? `${pair.Key}:`
        : '';
    return Buffer.concat([Buffer.from(label), value]);
  });
  await printLines(io, lines);
}

/**
 * Formats a key's metadata for `--detailed`. The text ends with the `Value` label, after which the caller
 * prints the value.
 */
function details({ CreateIndex, Flags, Key, LockIndex, ModifyIndex, Session = '-' }: Pair): string {
  const fields = Object.entries({ CreateIndex, Flags, Key, LockIndex, ModifyIndex, Session, Value: '' });
  return fields.map(([name, field]) => `${name.padEnd(17)}${field}`).join('\n');
}

/** Prints the lines as one `Buffer`, so that a pipe receives the exact bytes of each value. */
function printLines(io: Io, lines: ReadonlyArray<string | Buffer>): Promise<void> {
  return io.print(Buffer.concat(lines.flatMap((line) => [Buffer.from(line), Buffer.from('\n')])));
}

async function put(key: string, data: string, options: WriteOptions, io: Io): Promise<void> {
  const { acquire, release, session, flags } = options;
  const cas = casOf(options);
  if (key === '') throw new Exit(exitUsage, 'the key must not be empty');
  if (Boolean(acquire || release) !== Boolean(session))
    throw new Exit(exitUsage, '--acquire and --release need --session, and --session needs one of them');
  const bytes = await readData(data);
  const value = options.base64 ? decodeBase64(bytes.toString()) : bytes;
  if (value === null) throw new Exit(exitUsage, '--base64: the data is not base64');
  const query = {
    flags,
    cas,
    acquire: acquire ? session : undefined,
    release: release ? session : undefined,
  };
  if ((await apiOf(options, io).put(keyPath(key), query, value)).trim() === 'true')
    return io.print(`${acquire ? 'Acquired' : release ? 'Released' : 'Wrote'} ${key}.\n`);
  if (acquire) throw new Exit(exitFailed, `${key} is held by another session, or is in its lock delay`);
  if (release) throw new Exit(exitFailed, `${key} is not held by this session`);
  const reason = cas === '0' ? 'it exists' : `its ModifyIndex is not ${cas}`;
  throw new Exit(exitFailed, `${key} was not written: ${reason}`);
}

async function remove(written: string, options: WriteOptions, io: Io): Promise<void> {
  const { recurse } = options;
  const [key, cas] = [withoutLeadingSlash(written), casOf(options)];
  // Refuse an empty key, so that an unset variable in a shell script cannot delete all keys.
  if ((recurse ? written : key) === '')
    throw new Exit(exitUsage, 'the key must not be empty; `--recurse /` deletes all keys');
  const api = apiOf(options, io);
  // Check first whether the key exists, because the API reports success either way. Otherwise `delete dir`
  // would seem to have deleted `dir/`.
  if (!recurse && (await readKeys(api, key, {})).length === 0)
    return io.print(`There is no key ${key}. --recurse deletes the keys with a prefix.\n`);
  const answer = await api.delete(keyPath(key), { cas, recurse: recurse ? '' : undefined });
  if (answer.trim() !== 'true')
    throw new Exit(exitFailed, `${key} was not deleted: its ModifyIndex is not ${cas}`);
  await io.print(`Deleted ${recurse ? `all keys${key && ` that begin with ${key}`}` : key}.\n`);
}

function casOf({ cas = false, modifyIndex }: WriteOptions): string | undefined {
  if (cas !== (modifyIndex !== undefined))
    throw new Exit(exitUsage, '--cas and --modify-index need each other');
  return modifyIndex?.toString();
}

async function readData(data: string): Promise<Buffer> {
  if (data === '-') return buffer(process.stdin);
  if (!data.startsWith('@')) return Buffer.from(data);
  return readFile(data.slice(1)).catch((error) => {
    throw new Exit(exitFailed, `cannot read ${data.slice(1)}: ${messageOf(error)}`);
  });
}

function uint64(text: string): string {
  const digits = parseUint64(text);
  if (digits === null) throw new InvalidArgumentError('It must be an unsigned 64-bit number.');
  return digits;
}
