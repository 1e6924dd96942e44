/**
 * Runs the handler of a watch: a program with the response on standard input, or an HTTP request with it as
 * body.
 */

import type { Sandbox } from '../../../checks/script/sandbox.ts';
import { messageOf } from '../../../proto/errors.ts';
import { hidden } from '../../../proto/secrets/secrecy.ts';
import { hideInUrl } from '../../../proto/secrets/shown.ts';
import type { WatchHandler } from '../../config/agent-config.ts';
import { loadUndici, type WatchResponse } from './watch-query.ts';

/** Timeout for a handler program. Without it, a program that never ends would block its watch forever. */
const scriptTimeoutMs = 3_600_000;
const outputBytesMax = 4_096;

/** Runs the handler once. Returns null on success, or a description of what went wrong. */
export async function runHandler(
  handler: WatchHandler,
  { index, body }: WatchResponse,
  sandbox: Pick<Sandbox, 'run'>,
  signal: AbortSignal,
): Promise<string | null> {
  if (handler.type === 'http') return sendResponse(handler, { index, body }, signal);
  const run = await sandbox.run(
    { args: [...handler.args], cwd: '/', env: { CONSUL_INDEX: index }, input: body },
    { checkId: '', timeoutMs: scriptTimeoutMs, outputBytesMax, signal },
  );
  if (!run.ok) return `the handler was not started: ${run.reason}`;
  const { exitCode, signal: killedBy, startError, output } = run.result;
  if (startError !== undefined) return `the handler was not started: ${startError}`;
  if (exitCode === 0) return null;
  const end = exitCode === null ? `was killed by ${killedBy}` : `exited with code ${exitCode}`;
  return `the handler ${end}: ${Buffer.from(output).toString().trim()}`;
}

async function sendResponse(
  handler: Extract<WatchHandler, { type: 'http' }>,
  { index, body }: WatchResponse,
  signal: AbortSignal,
): Promise<string | null> {
  // As with a receiver, whoever knows the path can send to it.
  const url = hideInUrl(handler.url).replace(/(?<=\/\/[^/?#]+)[/?#].+/s, `/${hidden}`);
  const { Agent, request } = await loadUndici();
  // HTTP/2 refuses some headers that a handler may have, such as a second `Content-Type`.
  const dispatcher = new Agent({ allowH2: false, connect: { rejectUnauthorized: !handler.tlsSkipVerify } });
  try {
    const answer = await request(handler.url, {
      method: handler.method as 'POST',
      headers: { ...handler.headers, 'Content-Type': 'application/json', 'X-Consul-Index': index } as Record<
        string,
        string | string[]
      >,
      body,
      dispatcher,
      signal: AbortSignal.any([signal, AbortSignal.timeout(handler.timeoutMs)]),
    });
    await answer.body.dump();
    const isOk = answer.statusCode >= 200 && answer.statusCode < 300;
    return isOk ? null : `${url} responded with status ${answer.statusCode}`;
  } catch (error) {
    return `the request to ${url} failed: ${messageOf(error)}`;
  } finally {
    await dispatcher.destroy();
  }
}
