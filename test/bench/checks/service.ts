/** The service that the checks of the benchmark request. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';

export function tlsFile(name: string): string {
  return fileURLToPath(new URL(`../../fixtures/tls/${name}`, import.meta.url));
}

/** Paths begin with the number of the product. No two bodies are equal. */
export async function startService(hasTls: boolean, bodyBytes: number) {
  const requests: number[] = [];
  const respond: http.RequestListener = (request, response) => {
    const product = Number(request.url!.split('/')[1]);
    requests[product] = (requests[product] ?? 0) + 1;
    response.setHeader('Content-Type', 'text/plain');
    response.end(`request ${requests[product]} `.padEnd(bodyBytes, 'is healthy '));
  };
  const keys = { cert: readFileSync(tlsFile('good.pem')), key: readFileSync(tlsFile('good-key.pem')) };
  const server = hasTls ? https.createServer(keys, respond) : http.createServer(respond);
  await once(server.listen({ host: '127.0.0.1', port: 0, backlog: 4_096 }), 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    requestsOf: (product: number) => requests[product] ?? 0,
  };
}
