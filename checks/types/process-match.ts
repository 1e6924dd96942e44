/**
 * Finds out whether a process runs a certain program. Its executable is the best evidence. For scripts and
 * for processes of other users, whose executable cannot be read, the arguments and the name are compared.
 * Programs can change both: nginx sets its arguments to `nginx: master process /usr/sbin/nginx`.
 */
import { posix } from 'node:path';
import type { RunningProcess } from '../../proto/runtime/check-host.ts';
import { interpreters } from '../script/verify-program.ts';

const { basename } = posix;

/** The kernel truncates process names to this length. */
const nameLengthMax = 15;
/**
 * Multi-call executables, which contain many programs. The name of the symbolic link that was called selects
 * the program.
 */
const multiCall = /^(?:busybox|toybox|coreutils)$/;

const shells = /^(?:sh|bash|dash|ash|zsh|ksh)$/;
/**
 * Options that are followed by code or a module name instead of a script: `sh -ec`, `python3 -m`, `node -e`.
 */
const shellCode = /^-[a-z]*c$/;
const otherCode = /^-(?:c|e|m|p|-eval|-print)$/;

/** Resolves symbolic links. Returns the same path when the file does not exist. */
export type RealPath = (path: string) => Promise<string>;

/** Whether the process runs `program`, which is a name or an absolute path. */
export function runsProgram(process: RunningProcess, program: string, realPath: RealPath): Promise<boolean> {
  return program.includes('/')
    ? runsPath(process, program, realPath)
    : Promise.resolve(runsName(process, program));
}

function runsName(process: RunningProcess, program: string): boolean {
  const { name, argv, executable } = process;
  const script = scriptOf(process);
  const names = [executable, argv[0], script].flatMap((path) => (path ? [basename(path)] : []));
  if (name === program || names.includes(program)) return true;
  // The kernel truncates names to 15 characters, so the name may belong to another program with the same
  // prefix. Accept it only if the executable or the arguments do not reveal a different full name.
  return isTruncated(name, program) && !names.some((other) => isTruncated(name, other));
}

async function runsPath(process: RunningProcess, program: string, realPath: RealPath): Promise<boolean> {
  if (process.argv[0] === program) return true;
  const file = await realPath(program);
  return (await isExecutable(process, program, file, realPath)) || isScript(process, file, realPath);
}

async function isExecutable(
  process: RunningProcess,
  program: string,
  file: string,
  realPath: RealPath,
): Promise<boolean> {
  const { name, argv, executable } = process;
  const names = [program, file].map((path) => basename(path));
  if (executable !== null) return executable === file && isCalled(process, names[0]!, names[1]!);
  const called = argv[0] ?? '';
  // Kernel threads have no arguments.
  if (called === '') return false;
  return called.startsWith('/')
    ? (await realPath(called)) === file
    : names.some((each) => sameName(name, each));
}

async function isScript(process: RunningProcess, file: string, realPath: RealPath): Promise<boolean> {
  const script = scriptOf(process);
  if (script === null) return false;
  if (script.startsWith('/') || process.folder !== null) {
    return (await realPath(posix.resolve(process.folder ?? '/', script))) === file;
  }
  return basename(script) === basename(file);
}

/**
 * Whether the process was called by the name `link`. This only matters for multi-call executables such as
 * busybox, where one file serves many programs.
 */
function isCalled({ name, argv }: RunningProcess, link: string, file: string): boolean {
  if (link === file || !multiCall.test(file)) return true;
  return sameName(name, link) || basename(argv[0] ?? '') === link || argv[1] === link;
}

/** The script that an interpreter runs, or the archive that Java runs; null for other programs. */
function scriptOf({ name, argv, executable }: RunningProcess): string | null {
  const names = [executable, argv[0]].map((path) => basename(path ?? ''));
  const rest = argv.slice(1);
  const at = rest.findIndex((argument) => !argument.startsWith('-'));
  if (at !== -1 && names.some((each) => interpreters.test(each) || each === 'java')) {
    const takesCode = names.some((each) => shells.test(each)) ? shellCode : otherCode;
    if (!rest.slice(0, at).some((option) => takesCode.test(option))) return rest[at]!;
  }
  // When a script is started directly, the process has the name of the script, and its path is an argument.
  return rest.find((argument) => argument.includes('/') && sameName(name, basename(argument))) ?? null;
}

function sameName(kernelName: string, name: string): boolean {
  return kernelName === name || isTruncated(kernelName, name);
}

function isTruncated(kernelName: string, name: string): boolean {
  return name.length > nameLengthMax && kernelName === name.slice(0, nameLengthMax);
}
