/** The public keys of an auth method: those in its configuration, or those from its `JWKSURL`. */
import { createPublicKey } from 'node:crypto';
import type { JWK } from 'jose';
import * as z from 'zod';
import { ExpectedError, messageOf } from '../../../proto/errors.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import type { AclAuthMethod, JwtConfig } from '../../../proto/schema/acl.ts';
import type { ReceiverHost } from '../../notify/deliver/receivers/host.ts';

export type HttpRequester = ReceiverHost['request'];

export interface SigningKeysPorts {
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'warn'>;
  readonly request: HttpRequester;
  readonly stopping: AbortSignal;
}

/**
 * Timeout for fetching the keys from a JWKS URL. Together with `fetchPauseMs`, it stays below the 7 s for
 * which a follower that forwarded the login waits for the leader.
 */
const fetchTimeoutMs = 4_000;
/**
 * Minimum time between two requests to a JWKS URL. It is needed because anybody can trigger a request by
 * sending a JWT with an unknown key ID.
 */
const fetchPauseMs = 1_000;
/**
 * How long loaded keys are used before they are fetched again. A key that was removed from the key set keeps
 * working for up to this long.
 */
const keysAgeMsMax = 5 * 60_000;
/** Maximum number of logins that wait for the keys of one auth method. Further logins are refused. */
const waitingMax = 256;

const keySet = z.object({
  keys: z.array(z.looseObject({ kty: z.string(), kid: z.string().optional() })).max(100),
});

/**
 * Loads the public keys of an auth method from its configuration or its JWKS URL. Rejects with BAD_REQUEST
 * and a message that names the faulty field.
 */
export async function loadKeys(config: JwtConfig, request: HttpRequester): Promise<JWK[]> {
  const { JWKSURL: url = '', JWKSCACert: caPem, JWTValidationPubKeys: pems = [] } = config;
  if ((url === '') === (pems.length === 0)) {
    throw new ExpectedError('BAD_REQUEST', "exactly one of 'JWTValidationPubKeys' and 'JWKSURL' must be set");
  }
  try {
    return url === '' ? pems.map(parsePem) : await fetchKeys(url, caPem, request);
  } catch (error) {
    // `nomad setup consul` looks for the words "error checking JWKSURL".
    const field = url === '' ? 'JWTValidationPubKeys' : 'JWKSURL';
    throw new ExpectedError('BAD_REQUEST', `error checking ${field}: ${messageOf(error)}`);
  }
}

function parsePem(pem: string): JWK {
  // Reject private keys. `createPublicKey` would accept one, and every token with `acl:read` could then read
  // it from the auth method.
  if (pem.includes('PRIVATE KEY')) throw new Error('one of them is a private key');
  if (!pem.includes('-----BEGIN')) throw new Error('one of them is not in PEM format');
  return createPublicKey(pem).export({ format: 'jwk' }) as JWK;
}

async function fetchKeys(url: string, caPem: string | undefined, request: HttpRequester): Promise<JWK[]> {
  if (!/^https?:\/\//i.test(url)) throw new Error('it must begin with http:// or https://');
  const tls = { serverName: '', skipVerify: false, caFile: '', caPem, certFile: '', keyFile: '' };
  const { status, body } = await request({
    method: 'GET',
    url,
    headers: {},
    body: '',
    timeoutMs: fetchTimeoutMs,
    tls,
  });
  if (status !== 200) throw new Error(`HTTP ${status}`);
  try {
    return keySet.parse(JSON.parse(body)).keys as JWK[];
  } catch {
    throw new Error('the response is not a JSON Web Key Set with at most 100 keys');
  }
}

/**
 * Caches the public keys of one version of an auth method. While its JWKS URL fails, the last loaded keys
 * stay in use, as in Consul.
 */
export class SigningKeys {
  readonly #method: AclAuthMethod;
  readonly #ports: SigningKeysPorts;
  #keys: readonly JWK[] | null = null;
  #loadedMs = Number.NEGATIVE_INFINITY;
  #triedMs = Number.NEGATIVE_INFINITY;
  #loading: Promise<void> | null = null;
  #waiting = 0;
  #hasFailed = false;

  constructor(method: AclAuthMethod, ports: SigningKeysPorts) {
    this.#method = method;
    this.#ports = ports;
  }

  /**
   * Returns the public keys that may have signed a JWT with this key ID. Rejects with BUSY if too many logins
   * are waiting, or if the keys could never be loaded.
   */
  async find(keyId: string | undefined): Promise<readonly JWK[]> {
    // A key without an ID, such as one given in PEM format, matches every key ID.
    const matching = () => this.#keys?.filter(({ kid }) => !kid || !keyId || kid === keyId);
    const isOld = this.#ports.clock.nowMs() - this.#loadedMs > keysAgeMsMax;
    if (!matching()?.length) await this.#waitForLoad();
    // If the last fetch failed, use the old keys right away and reload in the background, because the URL may
    // hang.
    else if (isOld && this.#hasFailed) void this.#startLoad();
    else if (isOld) await this.#waitForLoad();
    const keys = matching();
    if (keys !== undefined) return keys;
    // Do not reveal the reason: it may name internal hosts, and the caller is not authenticated.
    throw new ExpectedError(
      'BUSY',
      'the keys of the auth method cannot be loaded: see the log of the leader',
    );
  }

  async #waitForLoad(): Promise<void> {
    if (this.#waiting >= waitingMax)
      throw new ExpectedError('BUSY', 'too many logins wait for the keys of this auth method');
    this.#waiting++;
    await this.#startLoad();
    this.#waiting--;
  }

  #startLoad(): Promise<void> {
    this.#loading ??= this.#load().finally(() => {
      this.#loading = null;
    });
    return this.#loading;
  }

  async #load(): Promise<void> {
    const { clock, logger, request, stopping } = this.#ports;
    const pauseMs = this.#triedMs + fetchPauseMs - clock.nowMs();
    if (pauseMs > 0) await sleep(clock, pauseMs, stopping);
    try {
      this.#keys = await loadKeys(this.#method.config, request);
      this.#loadedMs = clock.nowMs();
      this.#hasFailed = false;
    } catch (error) {
      if (!this.#hasFailed) logger.warn(`auth method ${this.#method.name}: ${messageOf(error)}`);
      this.#hasFailed = true;
    }
    this.#triedMs = clock.nowMs();
  }
}
