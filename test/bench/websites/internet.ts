/**
 * The websites of the benchmark: nginx, dnsmasq, and the files in /etc that lead to them. It changes the
 * network and the mounts, so it must run in namespaces of its own.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { gzipSync } from 'node:zlib';
import { Program } from '../../launcher/program.ts';

const address = '192.0.2.1';
const pageBytes = 58_000;

/** Each program has its own domain, so that the log of nginx tells the programs apart. */
export const urlOf = (program: string, site: number) => `https://site-${site}.${program}.example.com/`;

/** Starts the servers. Returns a function that counts the pages that nginx has sent to a program. */
export function startInternet(folder: string, programs: readonly string[], http2: boolean) {
  const write = (name: string, content: string | Buffer) => {
    writeFileSync(join(folder, name), content);
    return join(folder, name);
  };
  const read = (name: string) => readFileSync(join(folder, name), 'utf8');
  const run = (line: string) => execFileSync('sh', ['-ec', line], { cwd: folder, stdio: 'pipe' });

  const certificate = (name: string, bits: number, days: number, options: string) =>
    run(`openssl req -x509 -newkey rsa:${bits} -nodes -days ${days} -subj /C=US/O=Benchmark/CN=${name} \
      -keyout ${name}.key -out ${name}.pem ${options}`);
  const authority = '-addext basicConstraints=critical,CA:TRUE';
  const names = programs.map((program) => `DNS:*.${program}.example.com`).join();
  certificate('root', 4096, 3650, authority);
  certificate('issuer', 2048, 1000, `-CA root.pem -CAkey root.key ${authority}`);
  certificate('site', 2048, 90, `-CA issuer.pem -CAkey issuer.key -addext 'subjectAltName=${names}'`);
  write('chain.pem', read('site.pem') + read('issuer.pem'));
  write('bundle.pem', [...rootCertificates, read('root.pem')].join('\n'));
  write('resolv.conf', `nameserver ${address}\n`);
  write('index.html.gz', gzipSync(page()));
  write('index.html', page());
  run(`ip link set lo up; ip address replace ${address}/32 dev lo
    mount --bind resolv.conf /etc/resolv.conf; mount --bind bundle.pem /etc/ssl/certs/ca-certificates.crt`);

  const nginx = `daemon off; master_process off; pid ${folder}/nginx.pid; events { worker_connections 4096; }
    http {
      log_format short '$host $status $ssl_session_reused $connection_requests';
      access_log ${folder}/access.log short;
      server {
        listen ${address}:443 ssl ${http2 ? 'http2' : ''};
        ssl_protocols TLSv1.2 TLSv1.3; ssl_certificate ${folder}/chain.pem; ssl_certificate_key ${folder}/site.key;
        root ${folder}; gzip_static on;
      }
    }`;
  new Program('nginx', ['-e', 'stderr', '-c', write('nginx.conf', nginx)]);
  new Program('dnsmasq', [
    ...['--keep-in-foreground', '--conf-file=/dev/null', '--pid-file', '--no-resolv', '--no-hosts'],
    ...['--local=/example.com/', `--address=/example.com/${address}`],
  ]);
  // A request counts only if it had the status 200, a full handshake and its own connection.
  return (program: string) => read('access.log').split(`.${program}.example.com 200 . 1\n`).length - 1;
}

/** Returns HTML that gzip reduces to about a fifth, like a real page. */
function page(): string {
  let html = '<!doctype html><html lang="en"><head><meta charset="utf-8"><title>Shop</title></head><body>\n';
  for (let item = 0; html.length < pageBytes; item++) {
    const id = createHash('sha256').update(`${item}`).digest('hex').slice(0, 32);
    html += `<li class="product"><a href="/products/${id}">Product ${item}</a> <span>in stock</span></li>\n`;
  }
  return html.slice(0, pageBytes);
}
