/** `status_page`: the services, nodes and notes that an agent publishes. */

import { statusPageSchema } from '../../../proto/schema/status-page-settings.ts';
import { setting } from '../setting.ts';
import { statusPageOf } from '../status-page-config.ts';

export const statusPageSettings = {
  /** The public status page, or null if this agent publishes none. */
  statusPage: setting({
    key: 'status_page',
    description:
      'A public status page for your customers, which this agent serves at /status. Visitors need no token. `rollcall apply` also takes this block, except `cron_reports`.',
    schema: statusPageSchema,
    convert: (page) => (page === undefined ? null : statusPageOf(page)),
    reload: 'live',
  }),
};
