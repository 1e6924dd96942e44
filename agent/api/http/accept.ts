/** Reads the request headers `Accept` and `Accept-Encoding`. */
import type { IncomingMessage } from 'node:http';
import Negotiator from 'negotiator';

export function acceptsGzip(request: IncomingMessage): boolean {
  return new Negotiator(request).encoding(['gzip']) !== undefined;
}

/** Whether the header names this media type. A wildcard does not count, because curl sends one by default. */
export function namesType(accept: string, type: string): boolean {
  return new Negotiator({ headers: { accept } }).mediaTypes().includes(type);
}
