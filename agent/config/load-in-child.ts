/**
 * Loads the configuration in a child process. The YAML parser and the schemas take about 20 MiB, which V8 and
 * malloc would not return to the system after loading. A worker thread instead of a process would leave about
 * 4 MiB more.
 */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { deserialize, serialize } from 'node:v8';
import { ExpectedError } from '../../proto/errors.ts';
import { loadSafely } from '../../proto/open-files.ts';
import { programVersion } from '../../proto/version.ts';
import { envWithCompileCache } from '../host/compile-cache.ts';
import type { Inputs } from './cache/inputs.ts';
import { deepFreeze } from './deep-freeze.ts';
import type { LoadRequest, LoadResult } from './load.ts';

/** The part of the configuration loader's result that the agent uses. */
export interface LoadedConfig extends Pick<LoadResult, 'config' | 'problems'> {
  /** What the result depends on. Only a result with inputs can be cached. */
  readonly inputs?: Inputs | null;
  /** Whether the loader has read a pipe or a device, which may not give the same text again. Default: unknown. */
  readonly hasPipe?: boolean;
}

/** Output of the child process. */
export interface ChildResult extends LoadedConfig {
  readonly version: string;
}

/**
 * Node.js flags for the child process. A large young generation of the V8 heap avoids garbage collection, which would
 * only slow down the short-lived process.
 */
const childFlags = ['--min-semi-space-size=16'];

/**
 * Maximum size of the child's output. It is larger than the result for any configuration within the file size limits.
 */
const answerBytesMax = 1024 * 1024 * 1024;

/**
 * Path of the child's program, which exists only in a compiled build. When rollcall runs from its sources, as in tests,
 * the configuration is loaded in this process.
 */
export const loaderProgram = fileURLToPath(new URL('../config/child-main.js', import.meta.url));
const canRunChild = import.meta.url.endsWith('.js');

/**
 * Runs `loadConfig` in a child process. If no child can be started (process limit, no memory, Node.js replaced on
 * disk), it loads the configuration in this process, which only costs memory. Rejects if the program on disk has a
 * different version than this process, because that version's configuration may differ.
 */
export async function loadConfigInChild(
  request: LoadRequest,
  program = loaderProgram,
): Promise<LoadedConfig> {
  const answer = canRunChild || program !== loaderProgram ? await ask(program, request) : undefined;
  if (answer !== undefined) return checked(answer);
  const { loadConfig } = await loadSafely(() => import('./load.ts'));
  const { config, problems } = await loadConfig(request);
  return { config, problems };
}

function checked({ version, ...loaded }: ChildResult): LoadedConfig {
  if (version === programVersion) return deepFreeze(loaded);
  const text = `this agent is version ${programVersion} and the program on disk is ${version}: restart the agent`;
  throw new ExpectedError('BAD_REQUEST', text, { status: 500 });
}

/**
 * Runs the child process and returns its result, or undefined if it failed for any reason. The caller then loads the
 * configuration itself, and so gets the right result or the right error.
 */
function ask(program: string, request: LoadRequest): Promise<ChildResult | undefined> {
  return new Promise((resolve) => {
    const options = { encoding: 'buffer', maxBuffer: answerBytesMax, env: envWithCompileCache() } as const;
    const started = execFile(process.execPath, [...childFlags, program], options, (error, stdout) => {
      resolve(error === null ? (deserialize(stdout) as ChildResult) : undefined);
    });
    // The child may exit before it has read everything (EPIPE); the result above reports the failure.
    started.stdin?.on('error', () => {});
    started.stdin?.end(serialize(request));
  });
}
