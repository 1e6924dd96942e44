/** Schemas and descriptions of the routes in `report.ts`. */
import { report } from '../../../proto/schema/report.ts';
import type { Operations } from '../openapi/operation.ts';

export const operations = {
  'GET /v1/report': {
    summary: 'Uptime, incidents and time to recovery of services, hosts, targets and cron jobs.',
    query: {
      month: 'A month such as `2026-11`, or `last`. Not with `since` or `until`.',
      since: 'A duration such as `30d` (the default), a day such as `2026-11-01`, or a time.',
      until: 'As `since`; a day means its start. Default: now.',
      timezone: 'Of days and months, such as `Europe/Berlin`. Default: `UTC`.',
      kind: '`service`, `host`, `target` or `job`; default: all.',
      name: 'Only services and nodes with this name. May be repeated.',
      q: 'Only names that contain this text.',
      daily: 'Adds the figures of each day.',
      incidents: 'Adds the list of incidents.',
      offset: 'Number of rows to skip.',
      limit: 'Maximum number of rows; default: all.',
    },
    answer: report,
  },
} satisfies Operations;
