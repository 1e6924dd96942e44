/** `rollcall config explain` and `rollcall config convert` */
import { mkdir, writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { messageOf } from '../../../proto/errors.ts';
import { isLoopback } from '../../../proto/parse/address.ts';
import { type ConvertedFile, convertFiles } from '../../config/convert.ts';
import { withConsulKeys } from '../../config/definitions/consul-checks.ts';
import { explain } from '../../config/explain.ts';
import { loadConfig } from '../../config/load.ts';
import { formatProblem, type Problem } from '../../config/problems.ts';
import type { AgentFlags } from '../../config/sources/flags.ts';
import { apiOf, printJson, type SharedOptions, withFormat } from '../common-options.ts';
import { printTable } from '../output/table.ts';
import { Exit, exitFailed, exitUsage, type Io, stripControlChars } from '../terminal.ts';
import { requestOf, withAgentFlags } from './agent.ts';

interface Options extends SharedOptions, AgentFlags {
  readonly config?: readonly string[];
}

export function command(io: Io): Command {
  const config = new Command().usage('explain|convert [options]');
  withFormat(withAgentFlags(config.command('explain')))
    .description('Print the effective value of each configuration key and the file and line that set it.')
    .action(async ({ format, ...flags }: Options) => {
      const { problems, tree, consulPaths } = await loadConfig(requestOf(flags));
      const rows = explain(withConsulKeys(tree, consulPaths));
      if (format === 'json')
        await printJson(
          io,
          rows.map(({ key, value, from }) => ({ Key: key, Value: value, From: from })),
        );
      else {
        const cells = rows.map(({ key, value, from }) => [key, JSON.stringify(value), from]);
        await printTable(io, ['Key', 'Value', 'From'], cells);
      }
      await reportProblems(problems, io);
    });
  config
    .command('convert')
    .description(
      'Convert the HCL and JSON files of Consul, the files of Gatus, or the database of Uptime Kuma to YAML.',
    )
    .argument('<path>', 'configuration file, directory of them, or kuma.db')
    .option('-o, --output <directory>', 'write NAME.yaml for each file; default: print the only file')
    .action(async (path: string, { output }: { readonly output?: string }) => {
      const findNodeName = () => ownNodeName(io).catch(hostname);
      const { files, problems, summary = [] } = await convertFiles(path, findNodeName);
      await reportProblems(problems, io);
      for (const sentence of summary) await io.printError(`${sentence}\n`);
      if (output !== undefined) await writeFiles(files, output);
      else if (files.length === 1) await io.print(files[0]!.text);
      else throw new Exit(exitUsage, `${path} has ${files.length} files: set --output DIRECTORY`);
    });
  return config;
}

/** Returns the node name of the agent on this machine. Rejects if no agent runs, or the user may not ask it. */
async function ownNodeName(io: Io): Promise<string> {
  const api = apiOf({}, io, 'recovery');
  const isOwn = isLoopback(new URL(api.base).hostname.replace(/^\[|\]$/g, ''));
  return isOwn ? String((await api.json('/v1/agent/self')).Config.NodeName) : hostname();
}

/** Prints the configuration's errors and warnings, and throws `Exit` if there is an error. */
export async function reportProblems(problems: readonly Problem[], io: Io): Promise<void> {
  for (const problem of problems) await io.printError(`${stripControlChars(formatProblem(problem))}\n`);
  if (problems.some((problem) => problem.level === 'error')) throw new Exit(exitFailed);
}

/** Writes the converted files to `folder`. Fails rather than overwrite an existing file. */
async function writeFiles(files: readonly ConvertedFile[], folder: string): Promise<void> {
  try {
    await mkdir(folder, { recursive: true });
    for (const { name, text } of files)
      await writeFile(join(folder, name), text, { flag: 'wx', mode: 0o600 });
  } catch (error) {
    throw new Exit(exitFailed, `cannot write the converted files: ${messageOf(error)}`);
  }
}
