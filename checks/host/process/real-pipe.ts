/**
 * Creates real pipes for the programs of users. The pipes of `node:child_process` are sockets, with which
 * `echo failed >/dev/stderr` and `cat /dev/stdin` fail on Linux.
 *
 * Node.js cannot call pipe(2), so a shell creates the pipe, and this process opens it through /proc. `mkfifo`
 * would need a writable folder, and `cat /dev/stdin` hangs on a named pipe whose writer has finished.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, constants, fchmodSync, openSync } from 'node:fs';
import { Socket } from 'node:net';

/** The file descriptors of both ends. */
export interface Pipe {
  readonly reader: number;
  readonly writer: number;
}

/** A pipe between this process and a program. */
export interface ProgramPipe {
  /** The program's end. Close it when the program has been started. */
  readonly descriptor: number;
  /** The end of this process. */
  readonly stream: Socket;
}

/** Prints the id of a process whose descriptor 4 is a pipe, and ends when the shell's input ends. */
const shellCode = 'exec 3<&0; : | { read -r pid _ </proc/self/stat && echo "$pid" && read -r _ <&3; } 4<&0';

/** Resolves with null if there is no /proc, or no free process or file descriptor. */
export async function createPipe(): Promise<Pipe | null> {
  try {
    const shell = spawn('/bin/sh', ['-c', shellCode], {
      stdio: ['pipe', 'pipe', 'ignore'],
      env: {},
      cwd: '/',
    });
    await once(shell, 'spawn');
    let pipe: Pipe | null = null;
    shell.stdout.once('data', (pid: Buffer) => {
      pipe = openPipe(`/proc/${Number(pid)}/fd/4`);
      shell.stdin.destroy();
    });
    await once(shell, 'close');
    return pipe;
  } catch {
    return null;
  }
}

/** Returns a pipe for the input of one program. A process that is left behind could read the input of the next. */
export async function createInputPipe(): Promise<ProgramPipe | null> {
  const pipe = await createPipe();
  if (pipe === null) return null;
  const stream = new Socket({ fd: pipe.writer, readable: false }).on('error', () => {});
  return { descriptor: pipe.reader, stream };
}

/** Opens both ends of the pipe that a path in /proc refers to. Returns null if that fails. */
export function openPipe(path: string): Pipe | null {
  let reader: number | undefined;
  try {
    reader = openSync(path, constants.O_RDONLY);
    // The program may run as another user. Only a process that has the pipe can reach it by a path.
    fchmodSync(reader, 0o666);
    return { reader, writer: openSync(path, constants.O_WRONLY) };
  } catch {
    if (reader !== undefined) closeSync(reader);
    return null;
  }
}
