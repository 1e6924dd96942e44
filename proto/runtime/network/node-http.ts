import type { IncomingMessage } from 'node:http';

/**
 * The module `node:http`. An `import` of it would read all of its exports, and the export
 * `WebSocket` loads the copy of undici in Node.js, which costs time at each start, and memory.
 */
export const nodeHttp = process.getBuiltinModule('node:http');

/**
 * The `shouldUpgradeCallback` of a listener that accepts WebSockets. Java's HTTP client and `curl --http2`
 * send `Upgrade: h2c` with ordinary requests, which must be answered as if they had no such header.
 */
export function asksForWebSocket({ headers }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === 'websocket';
}
