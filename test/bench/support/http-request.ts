/** HTTP requests that cost the benchmark little: connections are reused, and the body is only counted. */
import { Agent, type RequestOptions, request } from 'node:http';

const agent = new Agent({ keepAlive: true });

export interface Answer {
  /** 0 without a complete response. */
  readonly status: number;
  readonly bytes: number;
  /** `X-Consul-Index`, or 0. */
  readonly index: number;
}

/** Sends `body` as JSON. Never rejects. */
export function send(options: RequestOptions, body?: unknown): Promise<Answer> {
  return new Promise((resolve) => {
    const fail = () => resolve({ status: 0, bytes: 0, index: 0 });
    const call = request({ agent, ...options }, (response) => {
      const index = Number(response.headers['x-consul-index'] ?? 0);
      let bytes = 0;
      response.on('data', (chunk: Buffer) => {
        bytes += chunk.length;
      });
      response.on('error', fail).on('end', () => resolve({ status: response.statusCode ?? 0, bytes, index }));
    });
    call.on('error', fail).end(body === undefined ? undefined : JSON.stringify(body));
  });
}
