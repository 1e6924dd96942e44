/** Configures the programs of a host with `hasServers` as an operator might, with a few mistakes. */
import type { Host } from './host.ts';

const pemOf = (name: string) => `/etc/ssl/sites/${name}.pem`;
const nginxTls = (name: string) => `ssl_certificate ${pemOf(name)}; ssl_certificate_key ${pemOf(name)};`;

const files = {
  '/etc/nginx/sites-enabled/sites': `
server { listen 80; server_name shop.example www.shop.example; return 301 https://shop.example$request_uri; }
server {
  listen 443 ssl; listen [::]:443 ssl; include snippets/shop-names.conf; ${nginxTls('shop')}
  location = / { return 302 /login?session=1; }
  location /login { return 200 "it's the shop; {really}"; }
}
server { listen 443 ssl; server_name soon.example; ${nginxTls('soon')} root /var/www/html; }
server { listen 443 ssl; server_name broken.example; ${nginxTls('shop')} location / { proxy_pass http://127.0.0.1:9; } }
server { listen 10.20.0.11:8443 ssl; server_name intern.example; ${nginxTls('intern')} return 401; }
server { listen [::1]:8006; server_name six.example; return 200 six; }
server { listen 80; server_name *.users.example ~^(?<user>.+)\\.example$ "\${file:/etc/shadow}"; return 200 user; }
server { listen 127.0.0.1:80; server_name status.example; location / { stub_status; } }
`,
  '/etc/nginx/snippets/shop-names.conf': 'server_name shop.example;\n',
  '/etc/apache2/ports.conf': 'Listen 8080\nListen 8444\n',
  '/etc/apache2/sites-available/000-default.conf': `
DocumentRoot /var/www/html
<VirtualHost *:8080>
  ServerName wiki.example
  ServerAlias docs.example *.wiki.example
</VirtualHost>
<VirtualHost *:8080>
  ServerName old.example
  Redirect / http://wiki.example:8080/
</VirtualHost>
<VirtualHost *:8444>
  ServerName secure.example
  SSLEngine on
  SSLCertificateFile ${pemOf('secure')}
</VirtualHost>
`,
  '/etc/caddy/Caddyfile': `{
  http_port 8081
  https_port 8445
  skip_install_trust
}
app.example {
  tls internal
  respond app
}
http://plain.example:8082 {
  respond plain
}
`,
  '/etc/haproxy/haproxy.cfg': `
defaults
  mode http
  timeout connect 5s
  timeout client 30s
  timeout server 30s
frontend web
  bind :8446 ssl crt ${pemOf('proxy')}
  http-request return status 200 content-type text/plain string proxy
listen database
  mode tcp
  bind :3307
  server one 127.0.0.1:3306
`,
};

/** Creates a certificate of the host's own CA for `NAME.example`. It began 80 days ago, and ends at `end`. */
export async function issueCertificate(host: Host, name: string, end: string): Promise<void> {
  await host.run(`
    cd /etc/ssl/sites
    openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out request \\
      -subj /CN=${name}.example -addext subjectAltName=DNS:${name}.example
    : >index
    openssl ca -batch -notext -config ca.conf -cert ca.crt -keyfile ca.key -rand_serial -in request -out new \\
      -startdate "$(date -ud '-80 days' +%y%m%d%H%M%SZ)" -enddate "$(date -ud '${end}' +%y%m%d%H%M%SZ)"
    cat new key >${name}.pem`);
}

/** The host trusts all certificates except Caddy's. That of `soon.example` has 15 days left. */
export async function configureServers(host: Host): Promise<void> {
  await host.write(
    '/etc/ssl/sites/ca.conf',
    '[ca]\ndefault_ca=own\n[own]\ndatabase=index\nserial=serial\nnew_certs_dir=.\ndefault_md=sha256\npolicy=any\ncopy_extensions=copy\n[any]\ncommonName=supplied\n',
  );
  await host.run(`
    cd /etc/ssl/sites
    openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.crt -subj /CN=ca -days 900
    cat ca.crt >>/etc/ssl/certs/ca-certificates.crt`);
  for (const name of ['shop', 'intern', 'secure', 'proxy', 'mail', 'db'])
    await issueCertificate(host, name, '60 days');
  await issueCertificate(host, 'soon', '15 days');
  for (const [path, content] of Object.entries(files)) await host.write(path, content);
  await host.run(`
    systemctl stop nginx apache2 caddy haproxy ssh
    a2enmod -q ssl
    postconf smtpd_tls_cert_file=${pemOf('mail')} smtpd_tls_key_file=${pemOf('mail')} myhostname=mail.example
    printf 'port 6380\\nrequirepass secret\\n' >>/etc/redis/redis.conf
    sed -i 's|</etc/dovecot/private/dovecot.*|<${pemOf('mail')}|' /etc/dovecot/conf.d/10-ssl.conf
    cat ${pemOf('db')} | tee /etc/ssl/certs/ssl-cert-snakeoil.pem >/etc/ssl/private/ssl-cert-snakeoil.key
    systemctl reset-failed
    systemctl restart nginx apache2 caddy haproxy redis-server dovecot postgresql@15-main postfix postfix@- ssh.socket`);
}
