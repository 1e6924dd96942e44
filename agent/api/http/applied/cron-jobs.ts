/**
 * The secret ping URLs to which cron jobs report. The ping URLs use the paths and responses of
 * Healthchecks.io, and also accept the parameters of Uptime Kuma's push URLs.
 */

import type { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { editPermissions, requireEditing } from '../../../../proto/acl/editor.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import { freeBuffer } from '../../../../proto/runtime/listeners/free-buffer.ts';
import { reportDelayMsMax, reportedLengthMax } from '../../../../proto/schema/constants.ts';
import { hasSecretForm } from '../../../../proto/secrets/own-secrets.ts';
import { type Redact, redactor } from '../../../../proto/secrets/redact.ts';
import type { CronReport } from '../../../local/applied/cron-reports.ts';
import { secretOf } from '../access/secret.ts';
import { paced } from '../body.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json, text } from '../response.ts';
import { defineRoutes, noSchemas, type Route, type RouteContext } from '../route.ts';
import { followsLink } from './link-previews.ts';

/**
 * Number of bytes that are kept from the end of the body that a cron job sends. Only the last
 * `reportedLengthMax` bytes are reported. The extra bytes let the agent recognize and hide a secret that
 * begins before the reported part and ends inside it.
 */
const readBytesMax = reportedLengthMax + 8_192;
/** Limits the size of a report that the agent keeps before anybody has verified its token. */
const tokenLengthMax = 256;
const parameters = ['rid', 'job', 'delay_ms', 'status', 'msg', 'ping'];

type PingMethod = 'GET' | 'HEAD' | 'POST' | 'PUT';

function pingRoute(method: PingMethod): Route<never> {
  return {
    access: 'anyone',
    handler: (request, context) => ping(request, context, method),
    streams: true,
    signed: true,
    anyHost: true,
    writes: true,
  };
}

const pingDescription = {
  summary:
    'Reports a successful run of the cron job to which this secret belongs. To report something else, add to the path: `/start` for the start of a run, `/fail` for a failure, or an exit code such as `/3`. The optional parameter `rid` is an id of the run. With the optional parameter `job`, the report is refused unless the job has that name. A repeated report can say with `delay_ms` how many milliseconds ago it was due. As in Uptime Kuma, a `status` other than `up` reports a failure, and `msg` is the output; `ping` is ignored. Status 202 means that the servers have not stored the report yet, and that the agent will forward it to them later.',
  answer: 'text/plain',
} as const;

const pingRoutes = {
  'GET /v1/ping/{secret}': { ...pingDescription, ...pingRoute('GET') },
  'HEAD /v1/ping/{secret}': { ...pingDescription, ...pingRoute('HEAD') },
  'POST /v1/ping/{secret}': { ...pingDescription, body: 'text/plain', ...pingRoute('POST') },
  'PUT /v1/ping/{secret}': { ...pingDescription, body: 'text/plain', ...pingRoute('PUT') },
} as const;

/**
 * The leader checks the token, and not the agent, so that the agent can also keep these reports while there
 * is no leader.
 */
function reportRoute(isPublicPort: boolean): Route<never> {
  return {
    access: 'anyone',
    handler: (request, context) => reportByName(request, context, isPublicPort),
    streams: true,
  };
}

/** The routes that the listener of the status page also serves with `status_page.cron_reports`. */
export const publicReportRoutes = { ...pingRoutes, 'POST /v1/cron-jobs/report/{job}': reportRoute(true) };

/**
 * Explains status 404 for a path that looks like the report of a job, without repeating its secret. Returns
 * null for other paths.
 */
export function wrongReportPathText(path: string, takesReports: boolean): string | null {
  // Such a path is redirected to the same path with single slashes.
  if (path.includes('//')) return null;
  if (!/\/(ping|cron-jobs\/report)(\/|$)/.test(path) && !path.split('/', 8).some(hasSecretForm)) return null;
  return takesReports
    ? 'nothing was recorded: the path of a cron job is /v1/ping/SECRET, as `rollcall cron-jobs NAME` prints it'
    : 'nothing was recorded: this port takes the reports of cron jobs only with status_page.cron_reports, at /v1/ping/SECRET';
}

export const cronJobRoutes = defineRoutes(noSchemas, {
  // The secret URLs have a separate route, so that the read-only listener can serve the job list without
  // them.
  'GET /v1/cron-jobs/paths': {
    summary:
      'Returns a map from the name of each cron job to the secret path at which the job reports its runs. Every agent accepts reports at these paths.',
    access: { inHandler: editPermissions },
    rights: 'the token needs `operator:write`, or `editor:write` for the jobs that it has created.',
    answer: 'texts',
    handler: async (request, { rpc }): Promise<ApiResponse<Record<string, string>>> => {
      requireEditing(request.access);
      const { secrets } = await rpc.call('cron.secrets', {});
      return json(Object.fromEntries(secrets.map(([name, secret]) => [name, `/v1/ping/${secret}`])));
    },
  },
  'POST /v1/cron-jobs/report/{job}': {
    summary:
      'Reports a run of the cron job with this name, with the same endings of the path, parameters and answers as `/v1/ping/{secret}`.',
    rights:
      'the leader accepts the report only if the token has `cron_job:write` for the job, or `operator:write`.',
    body: 'text/plain',
    answer: 'text/plain',
    ...reportRoute(false),
  },
  ...pingRoutes,
});

async function ping(request: ApiRequest, context: RouteContext, method: PingMethod): Promise<ApiResponse> {
  if ((method === 'GET' || method === 'HEAD') && followsLink(request))
    return text(
      403,
      'nothing was recorded: this request looks like that of a browser or a link preview. Report with curl, or with POST',
    );
  const [, secret, last = ''] = /^([\w-]{1,64})(?:\/([^/]*))?$/.exec(request.param) ?? [];
  if (secret === undefined) throw new ExpectedError('NOT_FOUND', 'no cron job has this URL');
  const job = jobNameOf(request.query.getAll('job'));
  return submit(request, context, last, { secret, isPost: method === 'POST', ...(job && { job }) });
}

async function reportByName(
  request: ApiRequest,
  context: RouteContext,
  isPublicPort: boolean,
): Promise<ApiResponse> {
  const [name = '', ...rest] = request.param.split('/');
  const job = jobNameOf([name, ...request.query.getAll('job')])!;
  const given = secretOf(request);
  // The rights of callers without a token are meant for those who can reach the HTTP API.
  if (isPublicPort && (context.acl === null || !hasSecretForm(given)))
    throw new ExpectedError(
      'PERMISSION_DENIED',
      "on this port, a report needs the job's URL, or a token that the cluster has generated",
    );
  if (given.length > tokenLengthMax) throw new ExpectedError('TOKEN_UNKNOWN');
  const token = context.acl?.secretFor(given) ?? '';
  return submit(request, context, rest.join('/'), { secret: '', job, token, isPost: true });
}

/**
 * Returns the job that a request names, if any. Throws BAD_REQUEST for an invalid name or for different
 * names.
 */
function jobNameOf(names: readonly string[]): string | undefined {
  if (names.every((name) => name === names[0] && /^[\w.-]{1,128}$/.test(name))) return names[0];
  throw new ExpectedError(
    'BAD_REQUEST',
    'a cron job has one name of 1 to 128 letters, digits and the signs _ . -',
  );
}

/** Passes a report to the leader. `last` is the part of the path after the secret or the name. */
async function submit(
  request: ApiRequest,
  { cronReports, repeats, secrets }: RouteContext,
  last: string,
  report: Omit<CronReport, 'signal' | 'body' | 'runId'>,
): Promise<ApiResponse> {
  const signal = signalOf(last, request.query);
  const runId = runIdOf(request.query);
  const delayMs = request.count('delay_ms', 0) ?? 0;
  if (delayMs > reportDelayMsMax)
    throw new ExpectedError('BAD_REQUEST', `delay_ms must be at most ${reportDelayMsMax}, which is one day`);
  // Hide secrets in the body: the log of a script run with `set -x` contains the job's URL, and maybe other
  // secrets.
  const redact = redactor([report.secret, report.token ?? '', ...secrets()]);
  const body = await endOf(request.stream!, request.query.get('msg') ?? '', redact);
  const timezone = request.header('x-rollcall-timezone').slice(0, 64);
  // All methods report the same.
  return repeats.ofSigned.answer('POST', request, body, async () => {
    const outcome = await cronReports.submit(
      { ...report, signal, body, runId, ...(timezone && { timezone }) },
      delayMs,
    );
    return outcome === 'recorded'
      ? text(200, 'OK')
      : text(202, 'Accepted: this agent keeps the report until the leader takes it');
  });
}

/**
 * Returns the run id (the query parameter `rid`) of a cron job's report, or ''. Throws BAD_REQUEST for an
 * unknown parameter without `status`. Other tools report a failure with a parameter, such as `success=false` in Gatus, and
 * ignoring that parameter would record the failure as a success.
 */
function runIdOf(query: URLSearchParams): string {
  const unknown = [...query.keys()].find((key) => !parameters.includes(key));
  // Scripts for Uptime Kuma often leave an `&` in `msg`, and `status` has already said how the run ended.
  if (unknown !== undefined && !query.get('status')) {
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

function signalOf(last: string, query: URLSearchParams): ParamsOf<'cron.ping'>['signal'] {
  // As in Uptime Kuma, every status but `up` is a failure, even `UP` or `ok`.
  const isDown = query.getAll('status').some((status) => status !== '' && status !== 'up');
  if (isDown && /^0{0,3}$/.test(last)) return 'fail';
  if (last === '') return 'success';
  if (last === 'start' || last === 'fail' || last === 'log') return last;
  if (/^\d{1,3}$/.test(last) && Number(last) <= 255) return Number(last);
  const message = 'the URL of a cron job may end in /start, /fail, /log or an exit code from 0 to 255';
  throw new ExpectedError('BAD_REQUEST', message);
}

/**
 * Reads the body of a cron job's ping and returns the last part, with secrets hidden. A job may send its
 * whole log, and the error is usually at the end. A ping is never refused for its size. `message` is added
 * as the last line.
 */
async function endOf(body: Readable, message: string, redact: Redact): Promise<string> {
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
  const output = [redacted, redact(message)].filter(Boolean).join('\n');
  return Buffer.from(output).subarray(-reportedLengthMax).toString('utf8');
}
