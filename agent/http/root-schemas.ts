/** Schemas and descriptions of the routes in `root.ts`. */
import type { Operations } from './openapi/operation.ts';

export const operations = {
  'GET /': {
    summary:
      'Redirects a browser (a request that accepts `text/html`) to the web page. Other clients get the same short text as from a Consul agent.',
    answer: 'text/plain',
  },
  'GET /ui': { summary: 'Serves the web page for operators.', answer: 'text/html' },
  'GET /ui/{any}': { summary: 'Serves the web page for operators.', answer: 'text/html' },
  'GET /ui/assets/{file}': {
    summary: 'Serves a file that the web page loads, such as a script.',
    answer: 'text/javascript',
  },
} satisfies Operations;
