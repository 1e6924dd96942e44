/** The least that Node.js needs for a website: a lookup, TLS, GET and gunzip. Arguments: INTERVAL_MS URL... */
import { resolve4 } from 'node:dns/promises';
import { readFileSync } from 'node:fs';
import { connect, createSecureContext } from 'node:tls';
import { gunzipSync } from 'node:zlib';
import { spreadOver } from './spread.ts';

const secureContext = createSecureContext({ ca: readFileSync('/etc/ssl/certs/ca-certificates.crt') });

spreadOver(Number(process.argv[2]), process.argv.slice(3), async (url) => {
  const servername = new URL(url).hostname;
  const [host] = await resolve4(servername);
  const chunks: Buffer[] = [];
  connect({ host, port: 443, servername, secureContext })
    .on('data', (chunk: Buffer) => chunks.push(chunk))
    .on('end', () => {
      const response = Buffer.concat(chunks);
      gunzipSync(response.subarray(response.indexOf('\r\n\r\n') + 4));
    })
    .write(`GET / HTTP/1.1\r\nHost: ${servername}\r\nAccept-Encoding: gzip\r\nConnection: close\r\n\r\n`);
});
