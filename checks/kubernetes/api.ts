/** Reads from the API server of a Kubernetes cluster, over one connection. */
import { pipeline, type Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { Client } from 'undici';
import { tryParseJson } from '../../proto/parse/try-parse-json.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import type { LightAbortSignal } from '../../proto/runtime/tasks/light-abort.ts';
import type { Lookup } from '../host/dns/lookup.ts';
import { connectToUrl, endpointOf } from '../host/network/http-connect.ts';
import type { ProxyFor } from '../host/network/http-proxy.ts';
import { networkError } from '../host/network/network-error.ts';
import { type Credentials, serviceAccountCredentials } from './credentials.ts';

/** A page of 250 pods has about 2.5 MB, and parsing it blocks the agent for about 50 ms. */
const objectsPerPage = 250;
const pageBytesMax = 64 * 1_048_576;

/** The API server has answered with an HTTP status other than 200, or with something unexpected. */
export class ApiError extends Error {
  override readonly name = 'ApiError';
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Both methods reject with an `ApiError` or a `NetworkError`. Requests are sent one after the other. */
export interface KubernetesApi {
  /**
   * Passes each object of a list, such as `/api/v1/pods`, to `receive`. The list is never older than the
   * request. Resolves with the time of the last answer on the API server's clock, in Unix milliseconds.
   */
  list<Item>(path: string, receive: (item: Item) => void): Promise<number>;
  /** Sends a GET request, such as a watch, and resolves with the body as soon as the headers have arrived. */
  stream(path: string): Promise<Readable>;
}

export interface KubernetesHost {
  readonly clock: Clock;
  /** Connects to the API server of a Kubernetes cluster. See `openApi`. */
  openKubernetes(kubeconfigFile: string, signal: LightAbortSignal): Promise<KubernetesApi>;
}

/**
 * Reads the credentials from a kubeconfig file or, with '', from the service account of this pod, and rejects
 * if they are unusable. Tokens are renewed on disk, so open the API again for each run or watch. There are no
 * timeouts: the caller must abort `signal`, which ends all requests and closes the connection.
 */
export async function openApi(
  kubeconfigFile: string,
  signal: LightAbortSignal,
  { lookup, proxyFor }: { readonly lookup: Lookup; readonly proxyFor: ProxyFor },
): Promise<KubernetesApi> {
  // Only a kubeconfig needs the YAML parser.
  const credentials = await (kubeconfigFile === ''
    ? serviceAccountCredentials(process.env, signal)
    : (await import('./kubeconfig.ts')).kubeconfigCredentials(kubeconfigFile, proxyFor, signal));
  if (signal.aborted) throw signal.reason;
  return new Connection(credentials, lookup, signal);
}

class Connection implements KubernetesApi {
  readonly #credentials: Credentials;
  readonly #client: Client;

  constructor(credentials: Credentials, lookup: Lookup, signal: LightAbortSignal) {
    const { server, proxy, tls } = credentials;
    this.#credentials = credentials;
    this.#client = new Client(server.origin, {
      connect: (_options, done) =>
        void connectToUrl(server, { proxy, tls, protocols: ['http/1.1'], lookup, signal }).then(
          (socket) => done(null, socket),
          // undici handles some errors of Node.js itself, and expects them to come from its own connector.
          (error) => done(new Error('cannot connect', { cause: error }), null),
        ),
      headersTimeout: 0,
      bodyTimeout: 0,
    });
    signal.addEventListener('abort', () => void this.#client.destroy(signal.reason as Error), { once: true });
  }

  async list<Item>(path: string, receive: (item: Item) => void): Promise<number> {
    // With a `resourceVersion`, the API server would answer from its cache even while etcd is down.
    const query = new URLSearchParams({ limit: String(objectsPerPage) });
    while (true) {
      const { body, date } = await this.#get(`${path}${path.includes('?') ? '&' : '?'}${query}`, 'gzip');
      const page = await this.#readJson<{ items: Item[]; metadata: { continue?: string } }>(body);
      if (!Array.isArray(page?.items)) throw new ApiError(200, `the answer for ${path} is not a list`);
      for (const item of page.items) receive(item);
      if (!page.metadata?.continue) return Date.parse(date) || Date.now();
      query.set('continue', page.metadata.continue);
    }
  }

  async stream(path: string): Promise<Readable> {
    return (await this.#get(path, 'identity')).body;
  }

  async #get(path: string, encoding: 'gzip' | 'identity'): Promise<{ body: Readable; date: string }> {
    const { server, token } = this.#credentials;
    const request = this.#client.request({
      method: 'GET',
      // Proxies such as Rancher serve the API below a path.
      path: server.pathname.replace(/\/$/, '') + path,
      headers: {
        accept: 'application/json',
        'accept-encoding': encoding,
        'user-agent': 'rollcall',
        ...(token !== '' && { authorization: `Bearer ${token}` }),
      },
    });
    const { statusCode, headers, body: raw } = await request.catch((error) => this.#fail(error));
    // The reader of the body gets its errors. Without a listener, an earlier error would crash the agent.
    raw.on('error', () => {});
    const body =
      headers['content-encoding'] === 'gzip'
        ? pipeline(raw, createGunzip({ chunkSize: 131_072 }), () => {})
        : raw;
    if (statusCode === 200) return { body, date: String(headers.date) };
    const { message } = (await this.#readJson<{ message: string }>(body)) ?? {};
    const reason = statusCode === 401 ? 'the token or client certificate is invalid or has expired' : message;
    throw new ApiError(
      statusCode,
      `${reason ?? `the request for ${path.split('?')[0]} failed`} (HTTP ${statusCode})`,
    );
  }

  async #readJson<Value>(body: Readable): Promise<Partial<Value> | undefined> {
    const chunks: Buffer[] = [];
    let bytes = 0;
    try {
      for await (const chunk of body) {
        bytes += chunk.length;
        if (bytes > pageBytesMax) throw new Error(`an answer has more than ${pageBytesMax} bytes`);
        chunks.push(chunk);
      }
    } catch (error) {
      this.#fail(error);
    }
    return tryParseJson(Buffer.concat(chunks).toString()) as Partial<Value> | undefined;
  }

  #fail(error: unknown): never {
    throw networkError((error as Error).cause ?? error, 'tcp', endpointOf(this.#credentials.server));
  }
}
