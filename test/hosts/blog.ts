/**
 * Serves https://blog.example.com/, the target in the README's fleet.yaml, because the hosts cannot reach the
 * internet.
 */
import { appendFile } from 'node:fs/promises';
import { HttpServer } from '../http/server.ts';
import { run } from './commands.ts';
import type { Host } from './host.ts';
import type { Router } from './router.ts';

/** Starts the web server, and makes the hosts trust its certificate. */
export async function serveBlog(router: Router, hosts: readonly Host[]): Promise<void> {
  const request =
    'openssl req -x509 -nodes -days 365 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -keyout - -out -';
  const names = '-subj /CN=blog.example.com -addext subjectAltName=DNS:blog.example.com';
  const keyAndCertificate = await run(`${request} ${names}`.split(' '));
  const certificate = keyAndCertificate.slice(keyAndCertificate.indexOf('-----BEGIN CERTIFICATE'));
  for (const host of hosts)
    await appendFile(`${host.disk}/etc/ssl/certs/ca-certificates.crt`, `${certificate}\n`);
  const server = new HttpServer(({ url }) => ({ status: url === '/missing' ? 404 : 200, body: 'a blog' }), {
    key: keyAndCertificate,
    cert: certificate,
  });
  await router.listen(server, 443);
}
