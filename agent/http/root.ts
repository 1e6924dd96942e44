/** Outside of `/v1`: Consul's banner and the files of the web page, which `npm run build` makes from `agent/ui/`. */
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import type { ApiRequest } from './request.ts';
import { type ApiResponse, type Headers, text } from './response.ts';
import { defineRoutes } from './route.ts';

/** From the sources, as in tests, the page of the last build is used. */
const builtFolder = import.meta.url.endsWith('.ts') ? '../../dist/agent/ui/' : '../ui/';
const folder = fileURLToPath(new URL(builtFolder, import.meta.url));

const contentTypes: Readonly<Record<string, string>> = {
  js: 'text/javascript; charset=utf-8',
  css: 'text/css; charset=utf-8',
};

/** Only files of this agent: a script in the output of a check cannot run. `data:` is for the icon with the number of failures. */
const pageHeaders: Headers = {
  'Content-Type': 'text/html; charset=utf-8',
  'Cache-Control': 'no-cache',
  'Content-Security-Policy': [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self' data:",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
  ].join('; '),
  'X-Content-Type-Options': 'nosniff',
  // Names of nodes and checks are in the address of the page.
  'Referrer-Policy': 'same-origin',
};

const schemas = () => import('./root-schemas.ts');

export const rootRoutes = defineRoutes(schemas, {
  'GET /': { access: 'anyone', handler: () => text(200, 'Consul Agent') },
  'GET /ui': { access: 'anyone', handler: () => page('index.html') },
  'GET /ui/{any}': { access: 'anyone', handler: pageOrAsset },
  'GET /ui/assets/{file}': { access: 'anyone', anyHost: true, handler: ({ param }) => asset(param) },
});

/** The page reads the rest of the address itself. It names its files relative to that address, so that a proxy may serve it below any path. */
function pageOrAsset({ path }: ApiRequest): Promise<ApiResponse> {
  const file = /\/ui\/assets\/([^/]+)$/.exec(path)?.[1];
  return file === undefined ? page('index.html') : asset(file);
}

export async function page(file: 'index.html' | 'status.html'): Promise<ApiResponse> {
  const html = await read(file);
  return html === null
    ? text(404, 'This installation has no web page: run `npm run build`.')
    : text(200, html.replaceAll('"./assets/', '"./ui/assets/'), pageHeaders);
}

/** The names contain a hash of the content. */
async function asset(file: string): Promise<ApiResponse> {
  const type = /^[\w-]{1,100}\.([a-z]+)$/.exec(file)?.[1] ?? '';
  const content = contentTypes[type] === undefined ? null : await read(`assets/${file}`);
  if (content === null) return text(404, 'no such file');
  const headers = {
    'Cache-Control': 'public, max-age=31536000, immutable',
    'X-Content-Type-Options': 'nosniff',
  };
  return text(200, content, { 'Content-Type': contentTypes[type]!, ...headers });
}

/** Read from disk each time: most agents never show the page. */
async function read(path: string): Promise<string | null> {
  return readFile(folder + path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return null;
    throw error;
  });
}
