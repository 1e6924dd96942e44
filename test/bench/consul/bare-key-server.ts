/**
 * The HTTP server of Node.js with the port of the first argument and one constant response. No agent can
 * answer more reads a second.
 */
import { createServer } from 'node:http';
import { host } from './cluster.ts';

const body = JSON.stringify([{ Key: 'key', Value: '.'.repeat(136) }]);
const headers = { 'Content-Type': 'application/json', 'Content-Length': body.length };

createServer((_, response) => response.writeHead(200, headers).end(body)).listen(
  Number(process.argv[2]),
  host,
);
