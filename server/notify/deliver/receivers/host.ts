/**
 * The interfaces through which notification receivers use the network, the clock and the processes of this
 * machine.
 */
import type { Socket } from 'node:net';
import type { SecureContext } from 'node:tls';
import type { Clock, Endpoint, Spawner } from '../../../../proto/runtime/host.ts';
import type { TlsSettings } from '../../../../proto/schema/definitions.ts';
import type { ReceiverOf, ReceiverType } from '../../../../proto/schema/notify/receivers.ts';
import { type Redact, redactor } from '../../../../proto/secrets/redact.ts';
import {
  credentialsIn,
  type Destination,
  possibleSecretsOf,
  secretsOf,
} from '../../../../proto/secrets/secrets.ts';
import type { Receiver } from '../../notification.ts';

export interface ReceiverRequest {
  readonly method: 'GET' | 'POST';
  /** URL to request. A user name and password in the URL are sent as Basic authorization. */
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  /** Timeout of the whole request, from the DNS lookup to the end of the response body. */
  readonly timeoutMs: number;
  readonly tls?: TlsSettings;
  readonly signal?: AbortSignal;
}

export interface ReceiverResponse {
  readonly status: number;
  /** Response headers, with names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /** The part of the response body that arrived within the timeout, up to 1 MiB. */
  readonly body: string;
}

export interface ReceiverHost {
  readonly clock: Pick<Clock, 'wallMs'>;
  /** Sends an HTTP request, and follows no redirect. Rejects with a NetworkError. */
  request(request: ReceiverRequest): Promise<ReceiverResponse>;
  /**
   * Returns the secrets in the agent's current configuration, which must be hidden in error messages. After a
   * change, it returns a new array.
   */
  secrets(): readonly string[];
  /** Name of this host, with or without a domain. */
  readonly hostname: string;
  readonly spawner: Spawner;
  /** Opens a TCP connection. Rejects when the AbortSignal is aborted. */
  connect(target: Endpoint, signal: AbortSignal): Promise<Socket>;
  /**
   * Creates the TLS context for SMTP, so that mail trusts the same certificate authorities as HTTP requests
   * do.
   */
  secureContext(tls: TlsSettings): Promise<SecureContext>;
  /**
   * Environment variables of the agent. The programs of `exec` receivers inherit only PATH and a few others.
   */
  readonly environment: Readonly<Record<string, string | undefined>>;
}

export interface ReceiverContext extends ReceiverHost {
  /**
   * Hides secrets in text that came from the remote side. Apply it before shortening the text, because a
   * secret that was cut off may not be recognized.
   */
  readonly redact: Redact;
}

/**
 * Creates the context for one receiver or heartbeat URL. The context's `redact` function hides the secrets
 * that are known now, and also those that a later configuration reload adds.
 */
export function receiverContext(destination: Destination, host: ReceiverHost): ReceiverContext {
  const atStart = host.secrets();
  // Each change of the rules creates all receivers again, and most of them send nothing before the next one.
  let known: { readonly secrets: readonly string[]; readonly redact: Redact } | undefined;
  const redact: Redact = (text, cuts) => {
    const secrets = host.secrets();
    if (known?.secrets !== secrets) {
      const proxies = Object.entries(host.environment).filter(([name]) => /^https?_proxy$/i.test(name));
      const own = [...secretsOf(destination), ...possibleSecretsOf(destination), ...credentialsIn(proxies)];
      known = { secrets, redact: redactor([...new Set([...atStart, ...secrets, ...own])]) };
    }
    return known.redact(text, cuts);
  };
  return { ...host, redact };
}

/**
 * Creates a receiver of one type. `index.ts` then adds the receiver's name, and removes secrets from its
 * results.
 */
export type MakeReceiver<Type extends ReceiverType> = (
  config: ReceiverOf<Type>,
  ports: ReceiverContext,
) => Omit<Receiver, 'name'>;
