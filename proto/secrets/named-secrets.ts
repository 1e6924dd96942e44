/**
 * The narrower rule by which definitions were withheld from remote hosts before `secrecyOf` existed: only a name
 * gave a secret away. It says which definitions keep running after an upgrade, so do not adapt it to `secrecyOf`.
 */
import { unescape as percentDecode } from 'node:querystring';
import { isRecord } from '../encoding/type-guards.ts';
import { redactor } from './redact.ts';

const secretName =
  /(?:auth|authorization|community|cookie|credentials?|key|pass|passphrase|passwd|password|passcode|psk|psw|pswd|pw|pwd|secret|sig|signature|token)$/i;
const masked = '***';

export function hasNamedSecret(definition: unknown): boolean {
  const texts = textsIn(definition, '');
  const secrets = texts
    .flatMap(([key, text]) => (key === 'body' ? inBody(text) : credentialsOf(key, text)))
    .filter((secret) => secret !== '' && secret !== masked);
  const redact = redactor(secrets);
  return texts.some(([, text]) => secrets.includes(text) || redact(text) !== text);
}

function textsIn(value: unknown, key: string): Array<[key: string, text: string]> {
  if (Array.isArray(value)) return value.flatMap((item) => textsIn(item, key));
  if (isRecord(value)) return Object.entries(value).flatMap(([name, item]) => textsIn(item, name));
  return typeof value === 'string' ? [[key, value.replaceAll(/\$\{(?:env|file):[^}]*\}/g, masked)]] : [];
}

function inBody(text: string): string[] {
  return [...text.matchAll(/"([\w-]+)"\s*:\s*"([^"]*)"|(?:^|&)([\w-]+)=([^&]*)/g)]
    .flatMap((pair) => credentialsOf(pair[1] ?? pair[3]!, pair[2] ?? pair[4]!))
    .filter((value) => !value.includes('${'));
}

function credentialsOf(name: string, value: string): string[] {
  if (/^(?:true|false|none)$/i.test(value)) return [];
  if (/authorization$/i.test(name)) return [value.replace(/^\S+\s+(?=\S)/, '')];
  if (/cookie$/i.test(name)) return value.split(';').map((cookie) => cookie.slice(cookie.indexOf('=') + 1));
  if (/^(OLD)?PWD$/.test(name) && value.startsWith('/')) return [];
  if (secretName.test(name)) return [value.replace(/^(?:Bearer |whsec_)/, '')];
  const url = value.includes('://') ? URL.parse(value) : null;
  if (url === null) return [];
  const inQuery = [...url.searchParams].flatMap(([key, item]) =>
    secretName.test(key) ? credentialsOf(key, item) : [],
  );
  return [...inQuery, percentDecode(url.password || (url.protocol.startsWith('http') ? url.username : ''))];
}
