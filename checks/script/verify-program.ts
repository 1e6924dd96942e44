/** Finds the program of a script check, and makes sure that no other user can modify it. */
import { posix } from 'node:path';
import { type FileFacts, FileSystemHangError, type HostFacts } from '../../proto/runtime/check-host.ts';

/** Used when the environment has no PATH. */
export const defaultPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** Programs whose first argument is a script. */
export const interpreters =
  /^(?:sh|bash|dash|ash|zsh|ksh|python[\d.]*|perl[\d.]*|ruby[\d.]*|node|php[\d.]*)$/;
const writableByOthers = 0o002;

export interface ProgramOptions {
  readonly argv: readonly string[];
  readonly cwd: string;
  /** The PATH in which to search for the program. */
  readonly path: string;
  /**
   * The SHA-256 that the program or script must have, in lower-case hex, or '' if any content is accepted.
   */
  readonly sha256: string;
}

export type VerifiedProgram =
  /** argv[0] is the absolute path of the verified file. */
  { readonly ok: true; readonly argv: readonly string[] } | { readonly ok: false; readonly reason: string };

export async function verifyProgram(
  options: ProgramOptions,
  facts: Pick<HostFacts, 'file' | 'sha256'>,
): Promise<VerifiedProgram> {
  const program = await findProgram(options, facts);
  if (program === null) {
    const name = options.argv[0]!;
    const isRelative = !posix.isAbsolute(name);
    const reason = name.includes('/')
      ? `fork/exec ${name}: no such file or directory${isRelative ? ` in ${options.cwd}: use the absolute path, or set cwd` : ''}`
      : `exec: "${name}": executable file not found in $PATH`;
    const advice = /\s/.test(name) ? '. In args, write the program and each argument as separate items' : '';
    return { ok: false, reason: reason + advice };
  }
  const script = await findScript(options, program.file, facts);
  for (const { path, file } of script === null ? [program] : [program, script]) {
    const reason = await writableReason(path, file, facts);
    if (reason !== null) return { ok: false, reason };
  }
  if (options.sha256 !== '') {
    const { path, file } = script ?? program;
    const found = await facts.sha256(file.path);
    if (found !== options.sha256) {
      const reason = `refused to run ${path}: its SHA-256 is ${found}, but the definition requires ${options.sha256}`;
      return { ok: false, reason };
    }
  }
  return { ok: true, argv: [program.path, ...options.argv.slice(1)] };
}

interface Found {
  /** Absolute path before symbolic links are resolved. */
  readonly path: string;
  readonly file: FileFacts;
}

async function findProgram(
  { argv, cwd, path }: ProgramOptions,
  facts: Pick<HostFacts, 'file'>,
): Promise<Found | null> {
  const name = argv[0]!;
  const folders = name.includes('/') ? [cwd] : path.split(':').map((folder) => posix.resolve(cwd, folder));
  for (const folder of folders) {
    const candidate = posix.resolve(folder, name);
    const file = await fileOf(candidate, facts);
    if (file?.isFile && (name.includes('/') || (file.mode & 0o111) !== 0)) return { path: candidate, file };
  }
  return null;
}

/** The script, if the program is an interpreter and its first argument is a file. */
async function findScript(
  { argv, cwd }: ProgramOptions,
  program: FileFacts,
  facts: Pick<HostFacts, 'file'>,
): Promise<Found | null> {
  const isInterpreter = [argv[0]!, program.path].some((path) => interpreters.test(posix.basename(path)));
  const script = argv[1];
  if (!isInterpreter || script === undefined || script.startsWith('-')) return null;
  const path = posix.resolve(cwd, script);
  const file = await fileOf(path, facts);
  return file?.isFile ? { path, file } : null;
}

/**
 * Returns an error text if other users can modify or replace the file, or null if the file is safe to run.
 */
async function writableReason(
  path: string,
  file: FileFacts,
  facts: Pick<HostFacts, 'file'>,
): Promise<string | null> {
  const folders = new Set([posix.dirname(path), posix.dirname(file.path)]);
  if ((file.mode & writableByOthers) !== 0) return refusal(path, file.path, file.mode);
  for (const folder of folders) {
    const { mode } = await facts.file(folder);
    if ((mode & writableByOthers) !== 0) return refusal(path, folder, mode);
  }
  return null;
}

function refusal(path: string, writable: string, mode: number): string {
  const octal = mode.toString(8).padStart(4, '0');
  return `refused to run ${path}: ${writable} is writable by others (mode ${octal}); fix it with: chmod o-w ${writable}`;
}

async function fileOf(path: string, facts: Pick<HostFacts, 'file'>): Promise<FileFacts | null> {
  return facts.file(path).catch(nullIfUnusable);
}

/**
 * An error handler that returns null for a file that is missing or unreadable. Rethrows errors that say
 * nothing about the file itself: its file system hangs, or the agent could not start the process that
 * examines the file.
 */
export function nullIfUnusable(error: NodeJS.ErrnoException): null {
  if (error instanceof FileSystemHangError || error.syscall?.startsWith('spawn')) throw error;
  return null;
}

/**
 * Returns the program that the first line of a script names after `#!`, or undefined if it has no such line.
 */
export function interpreterOf(firstLine: string): string | undefined {
  return /^#!\s*(\S+)/.exec(firstLine)?.[1];
}

/** The program of util-linux that starts a script with the supplementary groups of its user. */
export const setprivPath = '/usr/bin/setpriv';
