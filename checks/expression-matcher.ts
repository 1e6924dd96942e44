/**
 * Matches the regular expressions of checks. RE2 takes linear time, but that can still be seconds for a large
 * expression and a large body. Such work goes to a thread, so that the agent's other checks and Raft go on.
 */
import { createRequire } from 'node:module';
import { setImmediate } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { messageOf } from '../proto/errors.ts';
import { RegexCache } from '../proto/filter/regex-cache.ts';
import { NetworkError } from '../proto/runtime/check-host.ts';

/**
 * Steps are the instructions of the expression times the characters of the text. Most take a few nanoseconds,
 * and the slowest up to 300.
 */
const ownStepsMax = 200_000;
/** The thread needs over 10 MiB. It stays long enough for the next run of a check with a usual interval. */
const threadIdleMs = 150_000;

const threadProgram = `
const { parentPort, workerData } = process.getBuiltinModule('node:worker_threads');
const { RE2JS } = process.getBuiltinModule('node:module').createRequire(workerData)(workerData);
parentPort.on('message', ([expression, text]) => parentPort.postMessage(RE2JS.compile(expression).test(text)));
`;

const programs = new RegexCache(16 * 2 ** 20);
let thread: Worker | null = null;
let idleTimer: NodeJS.Timeout | undefined;
/** Settles when the thread is free. Each running check waits for at most one match, which limits the queue. */
let queue: Promise<unknown> = Promise.resolve();

/**
 * Whether a valid expression matches anywhere in the text. Rejects with a local NetworkError if the match
 * itself takes longer than `timeoutMs`.
 */
export async function matchesExpression(
  expression: string,
  text: string,
  timeoutMs: number,
): Promise<boolean> {
  const steps = programs.get(expression).programSize() * text.length;
  if (steps > ownStepsMax) {
    const result = queue.then(() => matchInThread(expression, text, timeoutMs));
    queue = result.catch(() => {});
    return result;
  }
  // The matches of one check must not add up to one long pause.
  if (steps > ownStepsMax / 10) await setImmediate();
  return programs.test(expression, text);
}

/**
 * Like `matchesExpression`, but `^` and `$` match at each line. `$` matches only before LF, and `.` would match a CR,
 * so CR LF counts as LF. An expression that names CR also gets the text as it is.
 */
export async function matchesLines(expression: string, text: string, timeoutMs: number): Promise<boolean> {
  const matches = (each: string) => matchesExpression(`(?m)${expression}`, each, timeoutMs);
  const lines = text.replaceAll('\r\n', '\n');
  const namesCr = /\r|\\(?:r|015|x0[dD]|x\{0*[dD]\})/.test(expression);
  return (await matches(lines)) || (namesCr && lines !== text && matches(text));
}

async function matchInThread(expression: string, text: string, timeoutMs: number): Promise<boolean> {
  clearTimeout(idleTimer);
  const { promise, resolve, reject } = Promise.withResolvers<boolean>();
  const timer = setTimeout(() => reject(new Error('it takes longer than the timeout')), timeoutMs);
  try {
    thread ??= startThread();
    thread.once('message', resolve).once('error', reject).postMessage([expression, text]);
    const isMatch = await promise;
    thread.off('error', reject);
    idleTimer = setTimeout(stopThread, threadIdleMs).unref();
    return isMatch;
  } catch (error) {
    stopThread();
    throw new NetworkError('REGEX', `cannot match the regular expression: ${messageOf(error)}`, true);
  } finally {
    clearTimeout(timer);
  }
}

function startThread(): Worker {
  const workerData = createRequire(import.meta.url).resolve('re2js');
  const started = new Worker(threadProgram, {
    eval: true,
    workerData,
    resourceLimits: { maxYoungGenerationSizeMb: 3 },
  });
  // An idle thread must not keep a command such as `check test` alive. During a match, its timer does that.
  started.on('message', () => started.unref()).on('error', () => {});
  return started;
}

function stopThread(): void {
  void thread?.terminate();
  thread = null;
}
