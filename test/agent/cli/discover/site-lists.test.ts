/** The files in `recorded/` come from Debian 12 in the host scenario `discover`. nginx's lacks its comments. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { nginxSites } from '../../../../agent/cli/discover/nginx.ts';
import {
  apacheSites,
  caddySites,
  haproxySites,
  type Site,
} from '../../../../agent/cli/discover/site-lists.ts';

const recorded = (name: string) => readFileSync(new URL(`recorded/${name}.txt`, import.meta.url), 'utf8');
const lines = (sites: readonly Site[]) =>
  sites.map(({ host, port, name }) => `${host} ${port} ${name}`.trim());

test('a block of Lua hides no later site of nginx', () => {
  const servers =
    'server { server_name a; content_by_lua_block { local t = {a=1} } } server { server_name b; }';
  const dump = `# configuration file /etc/nginx/nginx.conf:\nhttp { ${servers} }`;
  expect(nginxSites(dump).map(({ name }) => name)).toEqual(['a', 'b']);
});

test("nginx's sites are found in included files", () => {
  expect(lines(nginxSites(recorded('nginx-T')))).toEqual([
    '0.0.0.0 80',
    ':: 80',
    '0.0.0.0 80 shop.example',
    '0.0.0.0 80 www.shop.example',
    '0.0.0.0 443 shop.example',
    ':: 443 shop.example',
    '0.0.0.0 443 soon.example',
    '0.0.0.0 443 broken.example',
    '10.20.0.11 8443 intern.example',
    '::1 8006 six.example',
    '0.0.0.0 80 *.users.example',
    '0.0.0.0 80 ~^(?<user>.+)\\.example$',
    `0.0.0.0 80 \${file:/etc/shadow}`,
    '127.0.0.1 80 status.example',
  ]);
});

test("nginx's streams, upstreams, comments and QUIC ports are no sites", () => {
  const dump = `# configuration file /etc/nginx/nginx.conf:
    stream { include stream.conf; }
    http {
      upstream app { server 127.0.0.1:3000; }
      # server { listen 81; }
      server { set $a \${b}c; add_header X it's; return 302 /a#b; server_name .a.example; }
      server { listen 443 quic; listen unix:/run/a; listen 192.0.2.5; server_name ""; }
    }\n# configuration file /etc/nginx/stream.conf:
    server { listen 3306; }`;
  expect(lines(nginxSites(dump))).toEqual(['0.0.0.0 80 a.example', '0.0.0.0 80 *.a.example', '192.0.2.5 80']);
});

test('the backend of a site of nginx is the only local server that gets the requests for `/`', () => {
  const locations = [
    '/ { proxy_pass http://127.0.0.1:3001/; }',
    '/ { proxy_pass http://one; }',
    '/ { proxy_pass http://two; }',
    '/ { proxy_pass http://192.0.2.5:3001; }',
    '/api { proxy_pass http://one; }',
  ];
  const dump = `# configuration file /etc/nginx/nginx.conf:
    http { upstream one { server localhost:8000; } upstream two { server [::1]:1; server [::1]:2; }
    ${locations.map((location) => `server { location ${location} }`).join(' ')} }`;
  expect(nginxSites(dump).map(({ backendPort }) => backendPort ?? 0)).toEqual([3001, 8000, 0, 0, 0]);
});

test('a host of Caddy that is no text is left out', () => {
  const server = { listen: [':80'], routes: [{ match: [{ host: [5, 'a'] }] }] };
  expect(lines(caddySites(JSON.stringify({ apps: { http: { servers: { server } } } })))).toEqual(['* 80 a']);
});

test("Apache's sites include aliases, and ports without a virtual host", () => {
  expect(lines(apacheSites(recorded('apachectl-S'), [8080, 8444, 8090]))).toEqual([
    '* 8080 wiki.example',
    '* 8080 docs.example',
    '* 8080 *.wiki.example',
    '* 8080 old.example',
    '* 8444 secure.example',
    '* 8090',
  ]);
});

test("Caddy's sites are its host matchers", () => {
  expect(lines(caddySites(recorded('caddy-config'))).sort()).toEqual([
    '* 8082 plain.example',
    '* 8445 app.example',
  ]);
});

test("HAProxy's ports are sites only in the mode http", () => {
  const config = `defaults\n mode http
    frontend web\n bind :80,[::1]:81\n acl shop hdr(host) -i shop.example # old.example
    listen database\n mode tcp\n bind :3306
    defaults other
    frontend mail\n bind :25`;
  expect(lines(haproxySites(config))).toEqual(['* 80 shop.example', '::1 81 shop.example']);
});
