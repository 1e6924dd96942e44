/**
 * The agent's side of `--init` and `--enroll-token-file`. A child process does the work, because the agent
 * would otherwise keep the libraries for YAML, schemas and certificates in its memory.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { AgentConfig } from '../../config/agent-config.ts';
import { enrollmentFileName, ownConfigDir } from '../../config/enrollment-paths.ts';
import type { LoadRequest } from '../../config/load.ts';
import { inheritedFlags, programFiles } from '../../program-files.ts';
import { Exit, exitFailed } from '../terminal.ts';

export interface SetupOptions {
  readonly init?: boolean;
  readonly enrollTokenFile?: string;
}

export interface Setup {
  readonly request: LoadRequest;
  /** Undefined for `--init`. */
  readonly enrollTokenFile: string | undefined;
  /** Whether the servers have just refused this host as removed. Default: false. */
  readonly isRemoved?: boolean;
}

export type SetupResult = { readonly request: LoadRequest } | { readonly error: string };

/**
 * Sets the host up if that is needed, and returns the paths and flags with which the agent runs. Rejects with
 * an `Exit`, whose code is 0 after SIGTERM or SIGINT.
 */
export async function setUpInChild(setup: Setup): Promise<LoadRequest> {
  const child = fork(programFiles.selfSetup, [JSON.stringify(setup)], { execArgv: inheritedFlags });
  let result: SetupResult | undefined;
  child.on('message', (message) => {
    result = message as SetupResult;
  });
  let isStopped = false;
  // The next start continues a setup that was killed at any point.
  const stop = () => {
    isStopped = true;
    child.kill('SIGKILL');
  };
  process.on('SIGTERM', stop).on('SIGINT', stop);
  const [code, signal] = await once(child, 'close');
  process.off('SIGTERM', stop).off('SIGINT', stop);
  if (isStopped) throw new Exit(0);
  if (result !== undefined && 'request' in result) return result.request;
  throw new Exit(exitFailed, result?.error ?? `the setup has ended with ${signal ?? `exit code ${code}`}`);
}

/**
 * Throws if the agent would run without the keys that an earlier start has created. The agent does not read
 * their configuration unasked, because a script check can write into the data directory.
 */
export function requireNoOwnConfig({ enrollment, dataDir }: AgentConfig): void {
  if (enrollment !== null || dataDir === null) return;
  if (!existsSync(join(ownConfigDir(dataDir), enrollmentFileName))) return;
  const text = `${dataDir} was set up with --init or --enroll-token-file: keep that option at every start. The token file may be missing`;
  throw new Exit(exitFailed, text);
}
