#!/bin/sh
# Consul's auth method `jwt` refuses a valid JWT that has `exp` but neither `nbf` nor `iat`, until a few minutes before it expires.
# The error names the claim `nbf`, which the JWT does not have. Both claims are optional (RFC 7519, section 4.1).
#
# Seen with Consul 1.8.7 and a JWT that expires in an hour: "500 ... validation failed, token not valid yet (nbf)". With `iat` it is accepted.
# rollcall accepts both (server/api/acl/jwt-verifier.ts).
#
# Needs Node.js and Debian. The package comes from Debian 11 (bullseye), from the mirror that the host already uses.
set -eu
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
mirror=$(apt-cache policy base-files | awk '$2 ~ /^http/ { print $2; exit }')
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror bullseye main" > sources.list
mkdir -p lists/partial cache/archives/partial
options="-qq -o APT::Sandbox::User=root -o Dir::Etc::sourcelist=$folder/sources.list -o Dir::Etc::sourceparts=- -o Dir::State::lists=$folder/lists -o Dir::Cache=$folder/cache"
apt-get $options update
apt-get $options download consul=1.8.7+dfsg1-2+b3
dpkg -x consul_*.deb .
cat > run.cjs <<'SCRIPT'
const crypto = require('node:crypto');
const { publicKey, privateKey } = crypto.generateKeyPairSync('rsa', { modulusLength: 2048 });
const config = `acl { enabled = true, tokens { master = "root" } }
ports { http = 28500, server = 28300, serf_lan = 28301, serf_wan = -1, dns = -1, grpc = -1 }`;
const consul = require('node:child_process').spawn('usr/bin/consul', ['agent', '-dev', `-hcl=${config}`], { stdio: 'ignore' });
const pause = () => new Promise((resolve) => setTimeout(resolve, 200));

async function call(method, path, body) {
  const options = { method, body: JSON.stringify(body), headers: { 'X-Consul-Token': 'root' } };
  const response = await fetch(`http://127.0.0.1:28500/v1/acl/${path}`, options).catch(() => undefined);
  return response?.ok ? 'accepted' : `${response?.status} ${await response?.text()}`;
}

function login(claims) {
  const signed = [{ alg: 'RS256' }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  const signature = crypto.sign('sha256', Buffer.from(signed), privateKey).toString('base64url');
  return call('POST', 'login', { AuthMethod: 'ci', BearerToken: `${signed}.${signature}` });
}

(async () => {
  const Config = { JWTValidationPubKeys: [publicKey.export({ type: 'spki', format: 'pem' })] };
  while ((await call('PUT', 'auth-method', { Name: 'ci', Type: 'jwt', Config })) !== 'accepted') await pause();
  await call('PUT', 'binding-rule', { AuthMethod: 'ci', BindType: 'service', BindName: 'shop' });
  const now = Math.floor(Date.now() / 1000);
  const withIat = await login({ iat: now, exp: now + 3600 });
  const withoutIat = await login({ exp: now + 3600 });
  console.log(`iat and exp: ${withIat}\nonly exp: ${withoutIat}`);
  consul.kill();
  process.exit(withIat === 'accepted' && withoutIat.includes('(nbf)') ? 0 : 1);
})();
SCRIPT
node run.cjs
