/** An HTTP server in place of a hosted receiver. `closeServers` ends it. */
import type { IncomingHttpHeaders } from 'node:http';
import { httpServer } from '../../../../checks/host/servers.ts';

export interface Request {
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

export interface Reply {
  readonly status?: number;
  readonly body?: string;
  readonly headers?: Record<string, string>;
}

/** Answers each request with the next reply, and the others with the last one. */
export async function server(...replies: readonly Reply[]): Promise<{ url: string; requests: Request[] }> {
  const requests: Request[] = [];
  const port = await httpServer((request, response) => {
    let text = '';
    request.setEncoding('utf8').on('data', (part) => {
      text += part;
    });
    request.on('end', () => {
      const reply = replies[Math.min(requests.length, replies.length - 1)] ?? {};
      requests.push({ path: request.url ?? '', headers: request.headers, text });
      response.writeHead(reply.status ?? 200, reply.headers).end(reply.body ?? '');
    });
  });
  return { url: `http://127.0.0.1:${port}`, requests };
}
