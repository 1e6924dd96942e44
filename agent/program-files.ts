/**
 * The paths of the files that `npm run build` writes and the running program needs. They are relative to the
 * package, because a module runs from three different folders: as a source file, as a compiled file, and in a
 * bundle.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';

const built = join(createRequire(import.meta.url).resolve('rollcall/package.json'), '../dist/agent');

/**
 * True if rollcall runs from its TypeScript sources, as in tests. The built files may then be missing or
 * outdated.
 */
export const runsFromSources = import.meta.url.endsWith('.ts');

export const programFiles = {
  /** The folder with the web page (`ui/`) and the OpenAPI document. */
  servedFolder: built,
  /** The program of the child process that reads the configuration. */
  configLoader: join(built, 'programs/config-loader.cjs'),
  /** The program of the child process for `rollcall agent --init` and `--enroll-token-file`. */
  selfSetup: join(built, 'programs/self-setup.js'),
  /** The program of the process that runs one attempt of `rollcall repair`. */
  repairAttempt: join(built, 'programs/repair-attempt.js'),
  /** The default checks of a host. */
  packagedChecks: join(built, '../../agent/package/etc/checks.yaml'),
  /** The program of the gossip thread. */
  gossipWorker: join(built, 'programs/gossip-worker.cjs'),
};

/** The flags of Node.js that a child process takes over, so that SIGUSR1 opens no debugger while it starts. */
export const inheritedFlags = process.execArgv.filter((flag) => flag === '--disable-sigusr1');
