/**
 * How a server uses the provider. Anybody can begin a sign-in, so the requests and the log lines are limited,
 * and the caller learns no details of a failure.
 */
import { ExpectedError } from '../../../../proto/errors.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import type { Logger } from '../../../../proto/runtime/logger.ts';
import type { OidcSettings } from '../../../../proto/schema/acl.ts';
import { plainNetworkResult } from '../../../../proto/wording/check-output.ts';
import type { Claims } from '../binding-rules.ts';
import { denied } from '../denied.ts';
import type { SigningKeysPorts } from '../signing-keys.ts';
import { describeAccount } from './person.ts';
import type { Provider } from './provider.ts';
import { describeFailure, isClientRefused, isProviderDown } from './provider-errors.ts';

const loadProvider = lazyImport(() => import('./provider.ts'));

/** Maximum number of sign-ins that wait for the provider. Each agent limits the share of one client. */
const runningMax = 256;
/** Sign-ins within this time share one discovery, also one that has failed. */
const discoveryAgeMsMax = 1_000;
const warningPauseMs = 5_000;

type Ports = Pick<SigningKeysPorts, 'clock' | 'request'> & { readonly logger: Pick<Logger, 'info' | 'warn'> };

export class ProviderAccess {
  readonly #ports: Ports;
  readonly #discoveries = new WeakMap<OidcSettings, { provider: Promise<Provider>; endedMs: number }>();
  #running = 0;
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  /** Rejects with BAD_REQUEST and a message for the administrator if the settings cannot work. */
  async test(settings: OidcSettings, redirectUri: string): Promise<void> {
    const refuse = (error: unknown, advice: string): never => {
      const [cause] = plainNetworkResult(describeFailure(error, settings)).split('\n');
      const sentences = [
        `the provider ${settings.issuer} cannot be used (${cause}).`,
        isProviderDown(error)
          ? 'The servers must reach the provider. If it has a private CA, use --ca-file.'
          : advice,
        `The redirect URI to register is ${redirectUri}`,
      ];
      throw new ExpectedError('BAD_REQUEST', sentences.join(' '));
    };
    const provider = await this.#discover(settings).catch((error: unknown) =>
      refuse(
        error,
        'The issuer is the URL below which the provider serves /.well-known/openid-configuration.',
      ),
    );
    const otherAuth = settings.clientAuth === 'post' ? 'basic' : 'post';
    await provider
      .testClient(redirectUri)
      .catch((error: unknown) =>
        refuse(
          error,
          `The client ID or the client secret is wrong, the redirect URI is not registered, or the provider needs --client-auth ${otherAuth}.`,
        ),
      );
  }

  /** Runs one step of a sign-in. Rejects with BUSY or PERMISSION_DENIED, and a message for the person. */
  async use<T>(settings: OidcSettings, step: (provider: Provider) => Promise<T>): Promise<T> {
    if (this.#running >= runningMax)
      throw new ExpectedError('BUSY', 'Too many sign-ins are waiting. Try again.');
    this.#running++;
    try {
      return await step(await this.#discover(settings));
    } catch (error) {
      this.#warn(error, settings);
      if (isProviderDown(error))
        throw new ExpectedError(
          'BUSY',
          'The sign-in provider is not available. Try again later, or use a token.',
        );
      const reason = isClientRefused(error)
        ? 'The provider has refused the credentials of rollcall.'
        : 'The provider has not confirmed this sign-in. Sign in again.';
      throw denied(`${reason} Your administrator finds the reason in the logs of the servers.`);
    } finally {
      this.#running--;
    }
  }

  /** Records which account has a token, because two people can have the same name or choose another's. */
  logSignIn(claims: Claims, accessorId: string): void {
    this.#ports.logger.info(`${describeAccount(claims)} has signed in, and has the token ${accessorId}`);
  }

  #discover(settings: OidcSettings): Promise<Provider> {
    const { clock, request } = this.#ports;
    const last = this.#discoveries.get(settings);
    if (last !== undefined && clock.nowMs() - last.endedMs < discoveryAgeMsMax) return last.provider;
    const provider: Promise<Provider> = Promise.resolve(loadProvider())
      .then((loaded) => loaded.Provider.discover(settings, request))
      .finally(() => this.#discoveries.set(settings, { provider, endedMs: clock.nowMs() }));
    this.#discoveries.set(settings, { provider, endedMs: Number.POSITIVE_INFINITY });
    return provider;
  }

  #warn(error: unknown, settings: OidcSettings): void {
    const { clock, logger } = this.#ports;
    if (clock.nowMs() - this.#warnedMs < warningPauseMs) return;
    this.#warnedMs = clock.nowMs();
    logger.warn(`a sign-in with ${settings.issuer} has failed: ${describeFailure(error, settings)}`);
  }
}
