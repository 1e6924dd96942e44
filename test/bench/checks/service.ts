/** The service that the checks of the benchmark request. */
import { readFileSync } from 'node:fs';
import type { RequestListener } from 'node:http';
import { fileURLToPath } from 'node:url';
import { HttpServer } from '../../http/server.ts';

export function tlsFile(name: string): string {
  return fileURLToPath(new URL(`../../fixtures/tls/${name}`, import.meta.url));
}

/** Paths begin with the number of the product. No two bodies are equal. */
export async function startService(hasTls: boolean, bodyBytes: number) {
  const requests: number[] = [];
  const raw: RequestListener = (request, response) => {
    const product = Number(request.url!.split('/')[1]);
    requests[product] = (requests[product] ?? 0) + 1;
    response.setHeader('Content-Type', 'text/plain');
    response.end(`request ${requests[product]} `.padEnd(bodyBytes, 'is healthy '));
  };
  const keys = { cert: readFileSync(tlsFile('good.pem')), key: readFileSync(tlsFile('good-key.pem')) };
  const { port } = await new HttpServer({ raw }, hasTls ? keys : undefined).listen({ backlog: 4_096 });
  return { port, requestsOf: (product: number) => requests[product] ?? 0 };
}
