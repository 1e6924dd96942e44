/** Schemas and descriptions of the routes in `root.ts`. */
import type { Operations } from './openapi/operation.ts';

export const operations = {
  'GET /': { summary: "Consul's greeting.", answer: 'text/plain' },
  'GET /ui': { summary: 'The web page.', answer: 'text/html' },
  'GET /ui/{any}': { summary: 'The web page.', answer: 'text/html' },
  'GET /ui/assets/{file}': { summary: 'A file of the web page.', answer: 'text/javascript' },
} satisfies Operations;
