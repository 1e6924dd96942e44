/** `/v1/openapi.json`: a description of the HTTP API. `write-document.ts` writes it during the build. */
import { cachedBuilt } from '../built-files.ts';
import { text } from '../response.ts';
import type { Routes } from '../route.ts';

export const openApiRoutes = {
  'GET /v1/openapi.json': {
    access: 'anyone',
    handler: async (request) => {
      const constant = await cachedBuilt(
        request.sharedFlag('pretty') ? 'openapi.pretty.json' : 'openapi.json',
      );
      if (constant === null)
        return text(404, 'This installation has no OpenAPI document: run `npm run build`.');
      return { status: 200, headers: { 'Content-Type': 'application/json' }, constant };
    },
  },
} satisfies Routes;
