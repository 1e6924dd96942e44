/**
 * The HTTP service of the demo. `GET /health` returns 200, or 503 after `PUT /mode/broken`; `PUT /mode/ok`
 * repairs it. It exits when its standard input is closed, that is, with the demo.
 */
import { createServer } from 'node:http';

const port = Number(process.argv[2] ?? 18580);
let broken = false;

const server = createServer((request, response) => {
  if (request.method === 'PUT') {
    broken = request.url === '/mode/broken';
    response.end();
    return;
  }
  response.statusCode = broken ? 503 : 200;
  response.end(broken ? 'cannot connect to the database\n' : 'ok\n');
});

server.on('error', (error) => {
  console.error(`the service of the demo cannot listen on 127.0.0.1:${port}: ${error.message}`);
  process.exit(1);
});
server.listen(port, '127.0.0.1', () => console.log('ready'));
process.stdin.on('end', () => process.exit(0)).resume();
