/** The website that Uptime Kuma has checked for `test/fixtures/kuma/verdicts.db.gz`. */
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';

/** The query of a request describes the response. Without `body`, the response repeats the request. */
export const website = createServer(async (request, response) => {
  const { method, headers, url = '' } = request;
  const query = Object.fromEntries(new URL(url, 'http://website').searchParams);
  const { status = 200, body, hang, ...responseHeaders } = query;
  const repeated = JSON.stringify({ method, headers, body: await text(request) });
  if (hang === undefined) response.writeHead(Number(status), responseHeaders).end(body ?? repeated);
});
