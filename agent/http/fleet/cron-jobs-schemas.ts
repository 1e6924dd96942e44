/** Schemas and descriptions of the routes in `cron-jobs.ts`. */
import { z } from 'zod';
import { text } from '../../../proto/schema/api/fields.ts';
import type { Operations } from '../openapi/operation.ts';

const ping = {
  summary:
    'Reports a successful run of the cron job to which this secret belongs. To report something else, add to the path: `/start` for the start of a run, `/fail` for a failure, or an exit code such as `/3`. The optional parameter `rid` is an id of the run. With the optional parameter `job`, the report is refused unless the job has that name. A repeated report can say with `delay_ms` how many milliseconds ago it was due. Status 202 means that the servers have not stored the report yet, and that the agent will forward it to them later.',
  answer: 'text/plain',
};

export const operations = {
  'GET /v1/cron-jobs/paths': {
    summary:
      'Returns a map from the name of each cron job to the secret path at which the job reports its runs. Every agent accepts reports at these paths.',
    answer: z.record(text, text),
  },
  'POST /v1/cron-jobs/report/{job}': {
    summary:
      'Reports a run of the cron job with this name, with the same endings of the path, parameters and answers as `/v1/ping/{secret}`.',
    rights:
      'the leader accepts the report only if the token has `cron_job:write` for the job, or `operator:write`.',
    body: 'text/plain',
    answer: 'text/plain',
  },
  'GET /v1/ping/{secret}': ping,
  'HEAD /v1/ping/{secret}': ping,
  'POST /v1/ping/{secret}': { ...ping, body: 'text/plain' },
  'PUT /v1/ping/{secret}': { ...ping, body: 'text/plain' },
} satisfies Operations;
