import { type IncomingMessage, request, type ServerResponse } from 'node:http';

/** Passes a request on to `url` as a reverse proxy does, and returns the outgoing request. */
export function forward(url: string, incoming: IncomingMessage, response: ServerResponse) {
  const outgoing = request(url, { method: incoming.method, headers: incoming.headers }, (answer) =>
    answer.on('error', () => {}).pipe(response.writeHead(answer.statusCode!, answer.headers)),
  );
  response.on('close', () => outgoing.destroy());
  return incoming.pipe(outgoing).on('error', () => response.destroy());
}
