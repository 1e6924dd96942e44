// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the tests need this syntax in plain strings
import { expect, test } from 'vitest';
import { looksGenerated } from '../../../proto/secrets/generated.ts';
import { secretsInCheck, secretsInTrace, secretsOf } from '../../../proto/secrets/secrets.ts';
import { hasSecret, hideInCheck } from '../../../proto/secrets/shown.ts';
import { SeededRandom } from '../../../test/sim/machine/random.ts';

/** `«…»` marks a secret, which is also hidden in outputs, and `‹…›` what is hidden only in definitions. */
const url = (rest: string) => ({ http: `https://shop.example${rest}` });
const args = (...list: string[]) => ({ args: ['/usr/lib/check', ...list] });
const header = (name: string, value: string) => ({ header: { [name]: [value] } });
const env = (name: string, value: string) => ({ env: { [name]: value } });
const body = (text: string) => ({ body: text });

const examples: object[] = [
  // The words of a path or query
  ...`/de/impressum /de/datenschutzerklaerung /herbstschmuck /wp-admin/install.php /xmlrpc.php /phpmyadmin/
    /%C3%BCber-uns /products/12345 /blog/2027/01/winter-sale /apis/apps/v1beta1 /getUserProfile /README.md
    /oauth2/authorize /auth/realms/master /keycloak/login /reset-password/confirm /api/token/refresh
    /webhooks/health /samsung-galaxy-s24-5g-256gb /favicon-32x32.png /_cluster/health /status/db1.example.com
    /health?component=postgres /?verbose /?range=1:2000&page=2#top /?q=red+shoes&spin=fast&token_type=bearer
    /probe?module=http_2xx&target=d111111abcdef8.cloudfront.net /?since=2027-01-08T10:00:00Z /?next=/a/b
    /bot\${file:/etc/b}/?key=\${env:KEY}`
    .split(/\s+/)
    .map(url),
  { http: 'http://[::1]:8080/api/v1/health-check/?full=true' },
  { http: 'https://ann:${file:/etc/a}@${env:HOST}/' },
  // Generated, or named
  ...`/«bot123456:TOKEN»/getMe /«0b5e8f1c-1d2e-4f3a-9b8c-7d6e5f4a3b2c» /«s3cr3t»/«xkqzvw» /orders/«123456»
    /«AKIAIOSFODNN7EXAMPLE» /«ab12-cd34-ef56-gh78» /«a8f3c9e1.png» /?«c3dvcmRmaXNoMQ==» /?k=«Zx9Qw8Er7Ty6»
    /hooks/«swordfish» /api/push/«backup» /pin/«1234» /status;jsessionid=«A1» /?pin=«1234» /?userPin=«12»
    /?key=«1»&page=2 /?token=«a/word» /?loginpwd=«admin» /?user%5Bpassword%5D=«admin» /#access_token=«word»
    /?password2=«admin» /?next=‹mysql://ann:«swordfish»@db›`
    .split(/\s+/)
    .map(url),
  { http: '${env:BASE}/«A1b2C3»' },
  { http: 'https://‹«sk_live_1»:›@shop/' },
  { http: 'https://‹ann:«p@ss/w0rd»›@shop/' },
  { proxy: 'http://‹ann:«swordfish»›@proxy:3128' },
  { proxy: 'none', disk: '/var', notes: 'Tr0ub4dor-and-3' },
  { SNMPCommunity: '«public»' },

  header('User-Agent', 'Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36'),
  header('X-Tenant', 'acme'),
  header('X-Pass-Through', 'yes'),
  header('Origin', 'https://shop.example'),
  header('Cache-Control', 'max-age=0'),
  header('Authorization', 'Bearer ${file:/etc/a}'),
  header('Authorization', '‹Bearer «abc»›'),
  header('X-Custom', '‹Bearer «abc»›'),
  header('X-Api-Key', '«abc»'),
  header('X-Tenant', '«Zx9Qw8Er7Ty6»'),
  header('X-Login', '‹ann:swordfish›'),
  header('Cookie', '‹id=«word»›'),

  body('{"ping":1}'),
  body(
    '{ "query": "{ health }", "hosts": ["db1.example.com", "10.0.0.5"], "deep": true, "range": "1:2000" }',
  ),
  body('{"user":"ann","password":"«swordfish»","limit":5}'),
  body('{"auth":{"user":"«anne»"},"id":"«Zx9Qw8Er7Ty6»"}'),
  body('{"query":"‹login(password:\'«swordfish»\')›"}'),
  body('component=postgres&pin=«1234»'),
  body('‹<login><password>«swordfish»</password></login>›'),
  body('‹swordfish›'),

  args(
    '-w',
    '2000',
    '-c',
    '99999',
    '-w',
    '80%',
    '-w',
    '1:2000',
    '-c',
    '@10:20',
    '-c',
    '~:5',
    '-w',
    '100.0,20%',
  ),
  args('--warning=2000', '-w80%', '-t', '30s', '--dry-run', '-fsS', '--', '/var/lib/db', './data'),
  args('-H', 'db1', 'db1.example.com', 'localhost:5432', '10.0.0.0/24', 'fd00::1', '-p', '5432'),
  args('-d', '{"ping":1}', '-H', 'Accept: text/html', 'https://shop/de/impressum', '--password', '${env:PW}'),
  args('-p', '‹admin›', '-C', '‹public›', '‹status›', '‹-pswordfish›', '‹-p1234›', '--mode=‹fast›'),
  args('‹correct.horse.battery›', '-c', '‹1000000›', '‹/backup/db-12345678.sql›', '‹pin›', '‹1234›'),
  args('--password', '«1234»', '--pin=«1234»', '--password', '«db1.example.com»', '--token=«80%»'),
  args('--key', '‹/etc/ssl/shop.key›', '--password-file', '/etc/pw'),
  args('--password', '«/swordfish»', '--api-key', '«/Zx9Qw8Er7Ty6+Ui5»'),
  args('-H', 'DB1.Example.com', '-u', '/health?component=postgres', '-u', '/health?pin=«1234»'),
  args('/backup/db-20270108.sql', '‹db_20270108-0300.sql›'),
  args('-c', '‹curl -H "Authorization: Token «swordfish»" shop›'),
  args('-p', '«Tr0ub4dor-and-3»', '-H', 'X-Api-Key: «word»', 'https://shop/hook/«swordfish»'),
  args('-c', '‹test -f /run/shop.pid›'),
  args('-c', '‹echo "cannot read $PWD: permission denied"›'),
  { args: ['/usr/bin/mysqldump', '‹-uroot›', '‹-p«swordfish»›', '-p', '‹shop›'] },
  { args: ['sudo', '‹sshpass›', '‹-p›', '«1234»'] },
  { args: ['curl', '-fsSu', '‹ann:«swordfish»›', '-u', '‹ann›'] },
  { args: ['redis-cli', '-a', '«swordfish»', '-p', '6379'] },
  { args: ['redis-cli', '-a', '${env:PW}'] },
  { args: ['mkdir', '-p', '‹backups›'] },
  { args: ['docker', '‹run›', '-u', '‹www:data›'] },
  args('-c', '‹mysql --password=«swordfish» --token "$TOKEN" && curl https://shop/«Zx9Qw8Er7Ty6»›'),

  env('PGUSER', 'shop'),
  env('LANG', 'en_US.UTF-8'),
  env('PASSWORD_FILE', '/etc/pw'),
  env('PGPASSWORD', '«/swordfish»'),
  env('SECRET_KEY_BASE', '«word»'),
  env('DB_PASSWORD_PROD', '«word»'),
  env('DB_PASS_PROD', '«word»'),
  env('API_KEY_PROD', '«word»'),
  env('API_KEY_FILE', '/etc/key'),
  env('DUMP', 'shop-20270108.sql'),
  env('LICENCE', '«Zx9Qw8Er7Ty6»'),
  env('DSN', '‹mysql://ann:«swordfish»@db›'),
  env('DSN', '‹host=db password=«swordfish»›'),
  env('PWD', '‹/srv/app›'),
  env('USE_AUTH', '‹true›'),
];

test.each(examples.map((example) => JSON.stringify(example)))('%s', (example) => {
  const check = JSON.parse(example.replace(/[«»‹›]/g, ''));
  const shown = JSON.parse(example.replace(/‹.*?›|«.*?»/g, '(hidden)'));
  const secrets = Array.from(example.matchAll(/«(.*?)»/g), ([, secret]) => secret);
  expect(hideInCheck(check)).toEqual(shown);
  expect(new Set(secretsInCheck(check))).toEqual(new Set(secrets));
  expect(hasSecret(check)).toBe(secrets.length > 0);
  // A file that `export` has written has nothing left to hide.
  expect([hideInCheck(shown), hasSecret(shown)]).toEqual([shown, false]);
});

test('a number without quotes is treated like its text', () => {
  expect(hideInCheck({ args: ['a', '-w', 2000, '--pin', 1234], body: '{"pin":1234,"n":123456}' })).toEqual({
    args: ['a', '-w', 2000, '--pin', '(hidden)'],
    body: '{"pin":"(hidden)","n":"(hidden)"}',
  });
});

test('a URL that cannot be parsed, and JSON of any depth, are hidden', () => {
  const check = { http: 'https://ann:p/ss@shop/', body: `${'['.repeat(20_000)}"a"${']'.repeat(20_000)}` };
  expect(hideInCheck(check)).toEqual({
    http: '(hidden)',
    body: expect.stringMatching(/^\[+"\(hidden\)"\]+$/),
  });
});

test("a receiver's URL is secret, also if it consists of words", () => {
  expect(secretsOf({ type: 'ntfy', url: 'https://ntfy.sh/acme' })).toContain('ntfy.sh/acme');
  expect(secretsOf({ type: 'alertmanager', urls: ['http://alertmanager:9093/'] })).toEqual([]);
});

test.each([
  ['+ DB_PASSWORD=swordfish\n+ mysqldump shop', ['swordfish']],
  ["++ mysqldump '--password=sword & fish' --host db1", ['sword & fish']],
  ["+ export PIN='it'\\''s me'", ["it's me"]],
  ["+ curl -H 'Authorization: Bearer word' https://shop/de/impressum", ['word']],
  [
    "+ curl -u admin:Summer2024 https://shop\n+ mysqldump -uroot '-pWinter2024!' shop",
    ['Summer2024', 'Winter2024!'],
  ],
  ['+ sshpass -p grapeade ssh -p 2222 db1', ['grapeade']],
  ['+ tar -czf shop-20270108.tgz /srv/shop\n+ echo token expired\n+ exit 1', []],
  ['password: authentication failed\nusage: dump --password PASSWORD', []],
])('the trace %j has the secrets %j', (output, secrets) => {
  expect(new Set(secretsInTrace(output))).toEqual(new Set(secrets));
});

const small = 'abcdefghijklmnopqrstuvwxyz';

test.each([
  ['0123456789abcdef', 8],
  [`${small}${small.toUpperCase()}0123456789`, 16],
  [`${small}0123456789`, 20],
  [small, 32],
])('at least 99 of 100 random tokens of %s with %i characters look generated', (alphabet, length) => {
  const random = new SeededRandom(1);
  const token = () =>
    Array.from({ length }, () => alphabet[Math.floor(random.unit() * alphabet.length)]).join('');
  expect(Array.from({ length: 2_000 }, token).filter(looksGenerated).length).toBeGreaterThanOrEqual(1_980);
});
