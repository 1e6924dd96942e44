/**
 * The routes outside `/v1`: Consul's banner, and the files of the web page, which `npm run build` builds from
 * `agent/ui/`.
 */
import { namesType } from './accept.ts';
import { cachedBuilt, readBuilt } from './built-files.ts';
import type { ApiRequest } from './request.ts';
import { type ApiResponse, type Headers, text } from './response.ts';
import { defineRoutes, noSchemas } from './route.ts';

const contentTypes: Readonly<Record<string, string>> = {
  js: 'text/javascript; charset=utf-8',
  css: 'text/css; charset=utf-8',
};

/**
 * Response headers of the web page. The Content Security Policy allows only this agent's files, so a script
 * in a check's output cannot run. `data:` images are allowed for the mark, which is also the tab's icon.
 */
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
  // The page's URL contains names of nodes and checks, which other sites should not see.
  'Referrer-Policy': 'same-origin',
};

export const rootRoutes = defineRoutes(noSchemas, {
  'GET /': {
    summary:
      'Redirects a browser (a request that accepts `text/html`) to the web page. Other clients get the same short text as from a Consul agent.',
    access: 'anyone',
    answer: 'text/plain',
    handler: bannerOrRedirect,
  },
  'GET /ui': {
    summary: 'Serves the web page for operators.',
    access: 'anyone',
    answer: 'text/html',
    handler: () => page('index.html'),
  },
  'GET /ui/{any}': {
    summary: 'Serves the web page for operators.',
    access: 'anyone',
    answer: 'text/html',
    handler: pageOrAsset,
  },
  'GET /ui/assets/{file}': {
    summary: 'Serves a file that the web page loads, such as a script.',
    access: 'anyone',
    answer: 'text/javascript',
    anyHost: true,
    handler: ({ param }) => asset(param),
  },
});

/** Sends a browser to the web page. The address is relative, so that it keeps the path prefix of a proxy. */
function bannerOrRedirect(request: ApiRequest): ApiResponse {
  const headers = { Vary: 'Accept, Accept-Encoding' };
  return namesType(request.header('accept'), 'text/html')
    ? { status: 302, headers: { ...headers, Location: 'ui' } }
    : text(200, 'Consul Agent', headers);
}

/**
 * Serves an asset if the path ends in `/ui/assets/FILE`, and otherwise the page, which does its own routing.
 * Assets can appear below any path because the page refers to them by relative URLs, so that a proxy can
 * serve it under any prefix.
 */
function pageOrAsset({ path }: ApiRequest): Promise<ApiResponse> {
  const file = /\/ui\/assets\/([^/]+)$/.exec(path)?.[1];
  return file === undefined ? page('index.html') : asset(file);
}

export async function page(file: 'index.html' | 'status.html'): Promise<ApiResponse> {
  const html = await readBuilt(`ui/${file}`);
  return html === null
    ? text(404, 'This installation has no web page: run `npm run build`.')
    : text(200, html.toString().replaceAll('"./assets/', '"./ui/assets/'), pageHeaders);
}

/**
 * Serves a script or style sheet of the web page. Browsers may cache it forever, because its name contains a
 * hash of its content.
 */
async function asset(file: string): Promise<ApiResponse> {
  const type = /^[\w-]{1,100}\.([a-z]+)$/.exec(file)?.[1] ?? '';
  const content = contentTypes[type] === undefined ? null : await cachedBuilt(`ui/assets/${file}`);
  if (content === null) return text(404, 'no such file');
  const headers = {
    'Cache-Control': 'public, max-age=31536000, immutable',
    'X-Content-Type-Options': 'nosniff',
  };
  return { status: 200, headers: { 'Content-Type': contentTypes[type]!, ...headers }, constant: content };
}
