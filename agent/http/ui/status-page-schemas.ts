/** Schemas and descriptions of the routes in `status-page.ts`. */
import { statusPage } from '../../../proto/schema/status-page.ts';
import type { Operations } from '../openapi/operation.ts';

export const operations = {
  'GET /status': { summary: 'The public status page.', answer: 'text/html' },
  'GET /v1/status/page': {
    summary: 'The data of the public status page; status 404 without `status_page`.',
    answer: statusPage,
  },
} satisfies Operations;
