/** Reads the credentials of the current context from a kubeconfig file. */
import { dirname, resolve } from 'node:path';
import { parseDocument } from 'yaml';
import { isRecord } from '../../proto/encoding/type-guards.ts';
import type { LightAbortSignal } from '../../proto/runtime/tasks/light-abort.ts';
import type { ProxyFor } from '../host/network/http-proxy.ts';
import { readTextFile } from '../host/path-access.ts';
import type { Credentials } from './credentials.ts';

type Section = Readonly<Record<string, unknown>>;

/** Ways to log in that the agent lacks. Ignoring them would send the requests as another user. */
const unsupportedKeys = ['exec', 'auth-provider', 'username', 'as'];

/** Rejects with an error that names the file and the key, and never quotes a secret. */
export async function kubeconfigCredentials(
  file: string,
  proxyFor: ProxyFor,
  signal: LightAbortSignal,
): Promise<Credentials> {
  const { cluster, user } = currentContext(file, await readTextFile(file, signal));
  const unsupported = unsupportedKeys.find((key) => user[key]);
  if (unsupported !== undefined) {
    throw new Error(
      `${file}: a user with "${unsupported}" is not supported: use the token of a service account, or a client certificate`,
    );
  }
  const pathOf = (value: unknown) => (value ? resolve(dirname(file), String(value)) : '');
  const decoded = (value: unknown) => (value ? Buffer.from(String(value), 'base64').toString() : undefined);
  const urlOf = (key: string) => {
    const text = String(cluster[key]);
    if (/^https?:/.test(text) && URL.canParse(text)) return new URL(text);
    throw new Error(`${file}: "${key}" must be a URL that begins with https:// or http://`);
  };
  const server = urlOf('server');
  const tls = {
    serverName: String(cluster['tls-server-name'] ?? ''),
    skipVerify: cluster['insecure-skip-tls-verify'] === true,
    caFile: pathOf(cluster['certificate-authority']),
    caPem: decoded(cluster['certificate-authority-data']),
    certFile: pathOf(user['client-certificate']),
    certPem: decoded(user['client-certificate-data']),
    keyFile: pathOf(user['client-key']),
    keyPem: decoded(user['client-key-data']),
  };
  // Like kubectl, send no token without TLS. Such a server is usually `kubectl proxy`.
  if (server.protocol === 'http:') return { server, tls, proxy: null, token: '' };
  const token = user.tokenFile
    ? await readTextFile(pathOf(user.tokenFile), signal)
    : String(user.token ?? '');
  const proxy = cluster['proxy-url'] ? urlOf('proxy-url') : proxyFor(server);
  return { server, tls, proxy, token: token.trim() };
}

function currentContext(file: string, text: string): { cluster: Section; user: Section } {
  const document = parseDocument(text);
  const [error] = document.errors;
  if (error !== undefined) throw new Error(`${file}:${error.linePos?.[0].line}: the file is not valid YAML`);
  const config: unknown = document.toJS();
  if (!isRecord(config) || !config['current-context'])
    throw new Error(`${file}: "current-context" is missing: set it with \`kubectl config use-context\``);
  const find = (kind: string, name: unknown): Section => {
    const entries = [config[`${kind}s`]].flat().filter(isRecord);
    const section = entries.find((entry) => entry.name === name)?.[kind];
    if (!isRecord(section)) throw new Error(`${file}: "${kind}s" has no ${kind} named "${name}"`);
    return section;
  };
  const context = find('context', config['current-context']);
  return { cluster: find('cluster', context.cluster), user: context.user ? find('user', context.user) : {} };
}
