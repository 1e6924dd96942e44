/** Talks to an HTTP proxy, for checks, notifications and remote agents. */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { nodeHttp } from './node-http.ts';

/** Returns the Proxy-Authorization header if the proxy's URL contains a user or password. */
export function proxyHeaders(proxy: URL): Record<string, string> {
  const credentials = basicAuthorization(proxy);
  return credentials === null ? {} : { 'Proxy-Authorization': credentials };
}

/**
 * Builds the Basic authorization value from the user and password in a URL, or returns null if the URL has
 * neither. The credentials may contain any bytes, not only UTF-8.
 */
export function basicAuthorization({ username, password }: URL): string | null {
  if (username === '' && password === '') return null;
  const bytes = `${username}:${password}`.replace(/%([0-9a-f]{2})/gi, (_, hex) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
  return `Basic ${Buffer.from(bytes, 'latin1').toString('base64')}`;
}

/**
 * Sends CONNECT for `target` (`host:port`) to the proxy at the other end of `socket`, and returns the answer.
 * After the status 200, the socket is connected to the target.
 */
export async function requestTunnel(socket: Socket, target: string, proxy: URL): Promise<IncomingMessage> {
  const headers = { Host: target, ...proxyHeaders(proxy) };
  const request = nodeHttp.request({
    method: 'CONNECT',
    path: target,
    headers,
    createConnection: () => socket,
  });
  request.on('error', () => {});
  request.end();
  const [response] = await once(request, 'connect');
  return response;
}
