/** Runs a command so that the loss of its terminal or SSH session does not end it, because it may be `dpkg`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, fstatSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { createPipe } from '../../../checks/host/process/real-pipe.ts';
import { helperEnv } from '../cron-jobs/job-process.ts';
import { restoreBlockingOutput } from '../output/write-all.ts';
import { exitStatusOf, parentShellArgs, requireProgram } from '../parent-shell.ts';

/** As with `nohup`, the command and its children inherit that SIGHUP is ignored. */
const withoutHangUp = ['/bin/sh', '-c', `trap '' HUP; ${requireProgram}; exec "$@"`, 'rollcall'];

/** Resolves with the exit status as a shell has it. The command keeps the caller's input and process group. */
export async function runCommand(argv: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
  restoreBlockingOutput();
  const [first, second] = [fstatSync(1), fstatSync(2)];
  const output = await protect(1);
  // With `2>&1`, one pipe keeps the lines in their order.
  const error = first.dev === second.dev && first.ino === second.ino ? output : await protect(2);
  const stdio = [0, output?.writer ?? 1, error?.writer ?? 2];
  const shell = spawn('/bin/sh', parentShellArgs([...withoutHangUp, ...argv]), { env, stdio });
  const pipes = [...new Set([output, error])].filter((each) => each !== null);
  for (const { writer } of pipes) closeSync(writer);
  const status = await exitStatusOf(shell);
  // A daemon that the command has started may keep a pipe open.
  await Promise.race([Promise.all(pipes.map(({ copied }) => copied)), pause(500)]);
  return status;
}

/**
 * `ssh HOST COMMAND` has pipes as outputs, and a write after the session's end would raise SIGPIPE. So the
 * command gets another pipe, which is read to its end. Returns null if the output is no pipe or socket.
 */
async function protect(target: number) {
  const facts = fstatSync(target);
  const pipe = facts.isFIFO() || facts.isSocket() ? await createPipe() : null;
  if (pipe === null) return null;
  const stdio = [pipe.reader, target, 'ignore' as const];
  const copy = spawn('/bin/sh', ['-c', 'cat || exec cat >/dev/null'], {
    stdio,
    env: helperEnv,
    detached: true,
  });
  closeSync(pipe.reader);
  copy.unref();
  return { writer: pipe.writer, copied: once(copy, 'exit') };
}
