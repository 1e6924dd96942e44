/** HTTP servers that Vitest closes. */
import { afterAll, onTestFinished } from 'vitest';
import { type Behavior, HttpServer } from './server.ts';

/** Listens until the current test ends. */
export function serve(behavior?: Behavior): Promise<HttpServer> {
  const server = new HttpServer(behavior);
  onTestFinished(server.close);
  return server.listen();
}

/** Listens until the last test of the file ends. Call it at the top of the file. */
export function serveForFile(behavior?: Behavior): Promise<HttpServer> {
  const server = new HttpServer(behavior);
  afterAll(server.close);
  return server.listen();
}
