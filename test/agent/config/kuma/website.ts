/** The website that Uptime Kuma has checked for `test/fixtures/kuma/verdicts.db.gz`. */
import { HttpServer } from '../../../http/server.ts';

/** The query of a request describes the response. Without `body`, the response repeats the request. */
export const website = new HttpServer(({ method, headers, query, body: sent }) => {
  const { status = 200, body, hang, ...responseHeaders } = Object.fromEntries(query);
  if (hang !== undefined) return new Promise<void>(() => {});
  return { status: Number(status), headers: responseHeaders, body: body ?? { method, headers, body: sent } };
});
