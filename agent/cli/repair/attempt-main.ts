/**
 * The process of one attempt, which `attempt-process.ts` starts with an `Attempt` on standard input. It runs the
 * command, keeps its timeout and reports its end, whatever happens to `rollcall repair` and to the agent meanwhile.
 */
import '../../no-debugger.ts';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../../proto/errors.ts';
import { Exit, processIo } from '../terminal.ts';
import { agentOf, printerOf } from './agent-requests.ts';
import type { Attempt } from './attempt-process.ts';
import { RunningCommand } from './running-command.ts';
import { allowStart, serviceOf } from './service.ts';

/** How long to try to reach an agent that is restarting, or being upgraded. */
const reportMsMax = 60 * 60_000;
const timerMsMax = 2 ** 31 - 1;

const { check, argv, options, ownAddress, id, input } = (await json(process.stdin)) as Attempt;
const io = processIo(ownAddress);
// Standard output leads to `rollcall repair`, which may be gone. Standard error is where that prints.
const say = printerOf(check, { print: (text) => io.print(text).catch(() => io.printError(`${text}`)) });
const ask = agentOf(check, options, io, new AbortController().signal);

const service = serviceOf(argv);
if (service !== undefined) await allowStart(service);
const command = await RunningCommand.start({ check, id }, argv, input).catch(messageOf);
if (typeof command === 'string') await report({ Outcome: 'could not be started', Output: command });
else await supervise(command);
process.exit(0);

async function supervise(command: RunningCommand): Promise<void> {
  const status = await Promise.race([command.ended, sleep(Math.min(options.timeout, timerMsMax), null)]);
  const Output = await command.lastOutput();
  if (status !== null) {
    await report({ Outcome: status === 0 ? 'succeeded' : `exited with code ${status}`, Output });
    return;
  }
  // Without an answer the command stays, because it may be the service itself.
  if ((await report({ IsOverdue: true, Output })) === 'kill') await command.kill();
}

async function report(end: object): Promise<'kill' | 'leave'> {
  for (const untilMs = performance.now() + reportMsMax; performance.now() < untilMs; await sleep(1_000)) {
    try {
      const { Detail, Kill } = await ask({ Attempt: id, ...end });
      // A terminal that takes no output must not delay the kill.
      await Promise.race([say(Detail), sleep(1_000)]);
      return Kill ? 'kill' : 'leave';
    } catch (error) {
      if (!(error instanceof Exit)) throw error;
      void say(`the end of the attempt is not reported yet: ${error.message}; retrying`);
    }
  }
  return 'leave';
}
