/**
 * The secret ping URLs to which cron jobs report. The ping URLs use the paths and responses of
 * Healthchecks.io.
 */

import type { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { ExpectedError } from '../../../proto/errors.ts';
import { freeBuffer } from '../../../proto/listeners/free-buffer.ts';
import type { ParamsOf } from '../../../proto/rpc.ts';
import { reportedLengthMax } from '../../../proto/schema/constants.ts';
import { type Redact, redactor } from '../../../proto/text/redact.ts';
import { paced } from '../body.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json, text } from '../response.ts';
import { defineRoutes, type Route, type RouteContext } from '../route.ts';

/**
 * Number of bytes that are kept from the end of the body that a cron job sends. Only the last `reportedLengthMax` bytes
 * are reported. The extra bytes let the agent recognize and hide a secret that begins before the reported part and ends
 * inside it.
 */
const readBytesMax = reportedLengthMax + 8_192;

function pingRoute(isPost: boolean): Route<never> {
  return {
    access: 'anyone',
    handler: (request, context) => ping(request, context, isPost),
    streams: true,
    signed: true,
    anyHost: true,
    writes: true,
  };
}

/** The routes to which jobs report. With `status_page.cron_reports`, the listener of the status page also serves them. */
export const pingRoutes = {
  'GET /v1/ping/{secret}': pingRoute(false),
  'HEAD /v1/ping/{secret}': pingRoute(false),
  'POST /v1/ping/{secret}': pingRoute(true),
  'PUT /v1/ping/{secret}': pingRoute(false),
};

export const cronJobRoutes = defineRoutes(() => import('./cron-jobs-schemas.ts'), {
  // The secret URLs have a separate route, so that the read-only listener can serve the job list without them.
  'GET /v1/cron-jobs/paths': { access: 'operator:write', handler: paths },
  ...pingRoutes,
});

async function paths(
  _request: ApiRequest,
  { rpc }: RouteContext,
): Promise<ApiResponse<Record<string, string>>> {
  const { secrets } = await rpc.call('cron.secrets', {});
  return json(Object.fromEntries(secrets.map(([name, secret]) => [name, `/v1/ping/${secret}`])));
}

async function ping(
  request: ApiRequest,
  { cronReports, secrets }: RouteContext,
  isPost: boolean,
): Promise<ApiResponse> {
  const [, secret, last = ''] = /^([\w-]{1,64})(?:\/([^/]*))?$/.exec(request.param) ?? [];
  if (secret === undefined) throw new ExpectedError('NOT_FOUND', 'no cron job has this URL');
  const signal = signalOf(last);
  const runId = runIdOf(request.query);
  // Hide secrets in the body: the log of a script run with `set -x` contains the job's URL, and maybe other secrets.
  const body = await endOf(request.stream!, redactor([secret, ...secrets()]));
  const outcome = await cronReports.submit({ secret, signal, body, runId, isPost });
  return outcome === 'recorded'
    ? text(200, 'OK')
    : text(202, 'Accepted: this agent keeps the report until the leader takes it');
}

/**
 * Returns the run id (the query parameter `rid`) of a cron job's report, or ''. Throws BAD_REQUEST for any
 * other parameter. Other tools report a failure with a parameter, such as `success=false` in Gatus and
 * `status=down` in Uptime Kuma, and ignoring that parameter would record the failure as a success.
 */
function runIdOf(query: URLSearchParams): string {
  const unknown = [...query.keys()].find((key) => key !== 'rid');
  if (unknown !== undefined) {
    const message = `the URL of a cron job has no parameter ${JSON.stringify(unknown.slice(0, 64))}, so the report was not recorded: add /fail to the URL to report a failure, and send text as the body`;
    throw new ExpectedError('BAD_REQUEST', message);
  }
  const [runId, ...more] = query.getAll('rid');
  if (runId === undefined) return '';
  if (more.length === 0 && /^[\w.:-]{1,64}$/.test(runId)) return runId;
  throw new ExpectedError(
    'BAD_REQUEST',
    'rid must be one id of 1 to 64 letters, digits and the signs _ . : -',
  );
}

function signalOf(last: string): ParamsOf<'cron.ping'>['signal'] {
  if (last === '') return 'success';
  if (last === 'start' || last === 'fail' || last === 'log') return last;
  if (/^\d{1,3}$/.test(last) && Number(last) <= 255) return Number(last);
  const message = 'the URL of a cron job may end in /start, /fail, /log or an exit code from 0 to 255';
  throw new ExpectedError('BAD_REQUEST', message);
}

/**
 * Reads the body of a cron job's ping and returns the last part, with secrets hidden. A job may send its whole log, and
 * the error is usually at the end. A ping is never refused for its size.
 */
async function endOf(body: Readable, redact: Redact): Promise<string> {
  let kept = Buffer.alloc(0);
  try {
    // Anybody can send this body without a token, so free each chunk at once.
    await finished(
      body.on(
        'data',
        paced(body, (chunk) => {
          kept = Buffer.concat([kept, chunk.subarray(-readBytesMax)]).subarray(-readBytesMax);
          freeBuffer(chunk);
        }),
      ),
    );
  } catch {
    throw new ExpectedError('CONNECTION_LOST');
  }
  const redacted = redact(kept.toString('utf8'), kept.length === readBytesMax ? /^/g : undefined);
  return Buffer.from(redacted).subarray(-reportedLengthMax).toString('utf8');
}
