/** `/v1/cron-jobs`, and the secret URLs to which the jobs report, with the paths and answers of Healthchecks. */

import type { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { ExpectedError } from '../../../proto/errors.ts';
import { freeBuffer } from '../../../proto/listeners/free-buffer.ts';
import type { ParamsOf } from '../../../proto/rpc.ts';
import { reportedLengthMax } from '../../../proto/schema/constants.ts';
import { isoTime } from '../../../proto/text/iso-time.ts';
import { type Redact, redactor } from '../../../proto/text/redact.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json, text } from '../response.ts';
import { defineRoutes, type Route, type RouteContext } from '../route.ts';
import type { ApiCronJob } from './cron-jobs-schemas.ts';

/** More than is reported, so that a secret is still recognized if the reported part begins in it. */
const readBytesMax = reportedLengthMax + 8_192;

const pingRoute: Route<never> = {
  access: 'anyone',
  handler: ping,
  streams: true,
  signed: true,
  anyHost: true,
  writes: true,
};

export const cronJobRoutes = defineRoutes(() => import('./cron-jobs-schemas.ts'), {
  'GET /v1/cron-jobs': { access: { filtered: ['node:read'] }, handler: list },
  // A route of its own, which the read-only listener does not serve.
  'GET /v1/cron-jobs/paths': { access: 'operator:write', handler: paths },
  'GET /v1/ping/{secret}': pingRoute,
  'HEAD /v1/ping/{secret}': pingRoute,
  'POST /v1/ping/{secret}': pingRoute,
  'PUT /v1/ping/{secret}': pingRoute,
});

async function list(_request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse<ApiCronJob[]>> {
  const { jobs } = await rpc.call('cron.list', {});
  return json(
    jobs.map(({ name, status, output, dueWallMs, reportedWallMs }) => ({
      Name: name,
      Status: status,
      Output: output,
      LastRun: isoTime(reportedWallMs),
      LateAfter: isoTime(dueWallMs),
    })),
  );
}

async function paths(
  _request: ApiRequest,
  { rpc }: RouteContext,
): Promise<ApiResponse<Record<string, string>>> {
  const { secrets } = await rpc.call('cron.secrets', {});
  return json(Object.fromEntries(secrets.map(([name, secret]) => [name, `/v1/ping/${secret}`])));
}

async function ping(request: ApiRequest, { rpc, secrets }: RouteContext): Promise<ApiResponse> {
  const [, secret, last = ''] = /^([\w-]{1,64})(?:\/([^/]*))?$/.exec(request.param) ?? [];
  if (secret === undefined) throw new ExpectedError('NOT_FOUND', 'no cron job has this URL');
  const signal = signalOf(last);
  // The log of a script with `set -x` has the URL of the job, and maybe other secrets.
  const body = await endOf(request.stream!, redactor([secret, ...secrets()]));
  await rpc.call('cron.ping', { secret, signal, body });
  return text(200, 'OK');
}

function signalOf(last: string): ParamsOf<'cron.ping'>['signal'] {
  if (last === '') return 'success';
  if (last === 'start' || last === 'fail' || last === 'log') return last;
  if (/^\d{1,3}$/.test(last) && Number(last) <= 255) return Number(last);
  const message = 'the URL of a cron job may end in /start, /fail, /log or an exit code from 0 to 255';
  throw new ExpectedError('BAD_REQUEST', message);
}

/** A job may send its whole log, and its error is at the end. A report is never refused for its size. */
async function endOf(body: Readable, redact: Redact): Promise<string> {
  let kept = Buffer.alloc(0);
  try {
    // Anybody may send this body, so no chunk stays in memory.
    await finished(
      body.on('data', (chunk: Buffer) => {
        kept = Buffer.concat([kept, chunk.subarray(-readBytesMax)]).subarray(-readBytesMax);
        freeBuffer(chunk);
      }),
    );
  } catch {
    throw new ExpectedError('CONNECTION_LOST');
  }
  const redacted = redact(kept.toString('utf8'), kept.length === readBytesMax ? /^/g : undefined);
  return Buffer.from(redacted).subarray(-reportedLengthMax).toString('utf8');
}
