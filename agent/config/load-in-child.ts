/**
 * Loads the configuration in a child process. The YAML parser and the schemas take about 20 MiB, which V8 and
 * malloc would not return to the system after loading. A worker thread instead of a process would leave about
 * 4 MiB more.
 */
import { type ChildProcess, execFile } from 'node:child_process';
import { deserialize, serialize } from 'node:v8';
import { ExpectedError } from '../../proto/errors.ts';
import { loadSafely } from '../../proto/runtime/open-files.ts';
import { programVersion } from '../../proto/version.ts';
import { inheritedFlags, programFiles, runsFromSources } from '../program-files.ts';
import { deepFreeze } from './deep-freeze.ts';
import type { LoadRequest, LoadResult } from './load.ts';

/** The part of the configuration loader's result that the agent uses. */
export type LoadedConfig = Pick<LoadResult, 'config' | 'problems' | 'inputs'>;

/** Output of the child process. */
export interface ChildResult extends LoadedConfig {
  readonly version: string;
}

/**
 * Node.js flags for the child process. A large young generation of the V8 heap avoids garbage collection,
 * which would only slow down the short-lived process.
 */
const childFlags = ['--min-semi-space-size=16', ...inheritedFlags];

/**
 * Maximum size of the child's output. It is larger than the result for any configuration within the file size
 * limits.
 */
const answerBytesMax = 1024 * 1024 * 1024;

/**
 * Runs `loadConfig` in a child process. If no child can be started (process limit, no memory, Node.js
 * replaced on disk), it loads the configuration in this process, which only costs memory. Rejects if the
 * program on disk has a different version than this process, because that version's configuration may differ.
 */
export async function loadConfigInChild(
  request: LoadRequest,
  program = runsFromSources ? null : programFiles.configLoader,
): Promise<LoadedConfig> {
  const answer = program === null ? undefined : await ask(program, request);
  if (answer !== undefined) return checked(answer);
  const { loadConfig } = await loadSafely(() => import('./load.ts'));
  const { config, problems, inputs } = await loadConfig(request);
  return { config, problems, inputs };
}

/** Returns a function that loads the configuration of `request`, unless nothing has changed since its last call. */
export function configLoaderOf(request: LoadRequest): (more: Partial<LoadRequest>) => Promise<LoadedConfig> {
  let last: LoadedConfig | undefined;
  return async (more) => {
    // A start tolerates what a reload refuses, and `files` stand in for those on disk.
    if (last?.config?.refusals.length === 0 && more.files === undefined) {
      const before = last;
      const { isUnchanged } = await loadSafely(() => import('./reload/inputs.ts'));
      if (await isUnchanged(request.paths, before.inputs)) return before;
    }
    last = await loadConfigInChild({ ...request, ...more });
    return last;
  };
}

function checked({ version, ...loaded }: ChildResult): LoadedConfig {
  if (version === programVersion) return deepFreeze(loaded);
  const text = `this agent is version ${programVersion} and the program on disk is ${version}: restart the agent`;
  throw new ExpectedError('BAD_REQUEST', text, { status: 500 });
}

/**
 * Starts the child process for the next `loadConfigInChild`, so that it loads its code while this process
 * loads its own. Returns a function that ends the child if it is still unused.
 */
export function startLoaderEarly(): () => void {
  if (!runsFromSources) early = startLoader(programFiles.configLoader);
  return () => early?.child?.kill();
}

let early: ReturnType<typeof startLoader> | undefined;

/**
 * `result` is undefined if the child process has failed for any reason. The caller then loads the
 * configuration itself, and so gets the right result or the right error.
 */
function startLoader(program: string) {
  let child = undefined as ChildProcess | undefined;
  const result = new Promise<ChildResult | undefined>((resolve) => {
    const options = { encoding: 'buffer', maxBuffer: answerBytesMax } as const;
    child = execFile(process.execPath, [...childFlags, program], options, (error, stdout) => {
      resolve(error === null ? (deserialize(stdout) as ChildResult) : undefined);
    });
    // The child may exit before it has read everything (EPIPE); the result above reports the failure.
    child.stdin?.on('error', () => {});
  });
  // Without memory for a new process, `execFile` throws.
  return { child, result: result.catch(() => undefined) };
}

function ask(program: string, request: LoadRequest): Promise<ChildResult | undefined> {
  const { child, result } = early ?? startLoader(program);
  early = undefined;
  child?.stdin?.end(serialize(request));
  return result;
}
