/** `/v1/openapi.json`: a description of the HTTP API. */
import { lazyImport } from '../../../proto/lazy-import.ts';
import { json } from '../response.ts';
import type { Routes } from '../route.ts';

const loadDocument = lazyImport(() => import('./document.ts'));

export const openApiRoutes = {
  'GET /v1/openapi.json': {
    access: 'anyone',
    handler: async () => json(await (await loadDocument()).openApiDocument()),
  },
} satisfies Routes;
