/**
 * Verifies the JWTs of logins. Anybody can send a login request, so both the work per JWT and the number of
 * waiting JWTs are limited.
 */
import type { JWK, JWTPayload } from 'jose';
import { ExpectedError, messageOf } from '../../../proto/errors.ts';
import { lazyImport } from '../../../proto/runtime/lazy-import.ts';
import type { AclAuthMethod, JwtConfig } from '../../../proto/schema/acl.ts';
import { denied } from './denied.ts';
import { loadKeys, SigningKeys, type SigningKeysPorts } from './signing-keys.ts';

const loadJose = lazyImport(() => import('jose'));

/** Maximum number of logins that wait for their signature to be verified. Further logins are refused. */
const queuedMax = 1_024;
/** Maximum number of keys that are tried for one JWT. */
const attemptsMax = 10;
/**
 * How far the issuer's clock may differ from this server's. `lifetimeSeconds` is how long a JWT without an
 * `exp` claim is valid. Both values are Consul's defaults.
 */
const clockSkewSeconds = 60;
const lifetimeSeconds = 150;

export class JwtVerifier {
  readonly #ports: SigningKeysPorts;
  /**
   * The cached signing keys of each auth method. The map is keyed by the method's row object. Changing an
   * auth method replaces that object, so the keys are then loaded again.
   */
  readonly #keys = new WeakMap<AclAuthMethod, SigningKeys>();
  #queue: Promise<unknown> = Promise.resolve();
  #queued = 0;

  constructor(ports: SigningKeysPorts) {
    this.#ports = ports;
  }

  /** Rejects with BAD_REQUEST if the keys cannot be loaded. */
  async checkConfig(config: JwtConfig): Promise<void> {
    await loadKeys(config, this.#ports.request).catch((error: unknown) => {
      throw new ExpectedError('BAD_REQUEST', `Invalid Auth Method: ${messageOf(error)}`);
    });
  }

  /**
   * Verifies a JWT and resolves with its claims. Rejects with PERMISSION_DENIED and the reason if it is
   * invalid, or with BUSY.
   */
  async verify(method: AclAuthMethod, jwt: string): Promise<JWTPayload> {
    const { decodeProtectedHeader } = await loadJose();
    const { kid } = await Promise.resolve(jwt).then(decodeProtectedHeader).catch(refuse);
    const known = this.#keys.getOrInsertComputed(method, () => new SigningKeys(method, this.#ports));
    const keys = await known.find(kid);
    if (this.#queued >= queuedMax) throw new ExpectedError('BUSY', 'too many logins are waiting');
    // Verify one JWT at a time. Signatures are verified in the same thread pool that writes the Raft log, so
    // a flood of logins would otherwise delay those writes.
    const verified = this.#queue.then(() => verifyJwt(jwt, keys, method.config, this.#ports.clock.wallMs()));
    this.#queued++;
    this.#queue = verified.catch(() => {}).then(() => this.#queued--);
    return verified.catch(refuse);
  }
}

function refuse(error: unknown): never {
  throw denied(`invalid JWT: ${messageOf(error)}`);
}

async function verifyJwt(
  jwt: string,
  keys: readonly JWK[],
  config: JwtConfig,
  nowWallMs: number,
): Promise<JWTPayload> {
  const { jwtVerify, errors } = await loadJose();
  const { JWTSupportedAlgs = [], BoundAudiences = [], BoundIssuer } = config;
  const options = {
    algorithms: JWTSupportedAlgs.length === 0 ? ['RS256'] : JWTSupportedAlgs,
    ...(BoundAudiences.length > 0 && { audience: BoundAudiences }),
    ...(BoundIssuer && { issuer: BoundIssuer }),
    clockTolerance: clockSkewSeconds,
    currentDate: new Date(nowWallMs),
  };
  for (const key of keys.slice(0, attemptsMax)) {
    const verified = await jwtVerify(jwt, key, options).catch((error: unknown) => {
      // These errors reject the JWT whichever key is used. Any other error means that this key is the wrong
      // one or has the wrong type for the algorithm, so the next key is tried.
      const final = [
        errors.JWTExpired,
        errors.JWTClaimValidationFailed,
        errors.JOSEAlgNotAllowed,
        errors.JWTInvalid,
        errors.JWSInvalid,
      ];
      if (final.some((kind) => error instanceof kind)) throw error;
      return null;
    });
    if (verified === null) continue;
    const { aud = [], exp, iat = 0, nbf = 0 } = verified.payload;
    // If the auth method expects no audience, a JWT that names an audience was issued for a different
    // recipient.
    if (BoundAudiences.length === 0 && aud?.length !== 0)
      throw new Error('it has an "aud" claim, but the auth method has no BoundAudiences');
    const ageSeconds = nowWallMs / 1_000 - Math.max(iat, nbf);
    if (
      exp === undefined &&
      (ageSeconds < -clockSkewSeconds || ageSeconds > lifetimeSeconds + clockSkewSeconds)
    ) {
      throw new Error(
        `without an "exp" claim, it is valid only for ${lifetimeSeconds} s after "iat" or "nbf"`,
      );
    }
    return verified.payload;
  }
  throw new Error('no key of the auth method matches the signature');
}
