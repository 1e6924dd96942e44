/** What receivers need from the host. */
import type { Socket } from 'node:net';
import type { SecureContext } from 'node:tls';
import type { Clock, Endpoint, Spawner } from '../../../proto/host.ts';
import type { TlsSettings } from '../../../proto/schema/definitions.ts';
import type { ReceiverOf, ReceiverType } from '../../../proto/schema/notify/receivers.ts';
import { type Redact, redactor } from '../../../proto/text/redact.ts';
import {
  credentialsIn,
  type Destination,
  possibleSecretsOf,
  secretsOf,
} from '../../../proto/text/secrets.ts';
import type { Receiver } from '../notification.ts';

export interface ReceiverRequest {
  readonly method: 'GET' | 'POST';
  /** Its user and password are sent as Basic authorization. */
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  /** From the DNS lookup to the end of the body. */
  readonly timeoutMs: number;
  readonly tls?: TlsSettings;
  readonly signal?: AbortSignal;
}

export interface ReceiverResponse {
  readonly status: number;
  /** Names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /** What has arrived within the timeout, up to 1 MiB. */
  readonly body: string;
}

export interface ReceiverHost {
  readonly clock: Pick<Clock, 'wallMs'>;
  /** Sends an HTTP request, and follows no redirect. Rejects with a NetworkError. */
  request(request: ReceiverRequest): Promise<ReceiverResponse>;
  /** Those of the current configuration. */
  secrets(): readonly string[];
  /** Name of this host, with or without a domain. */
  readonly hostname: string;
  readonly spawner: Spawner;
  /** Opens a TCP connection. Rejects when the signal aborts. */
  connect(target: Endpoint, signal: AbortSignal): Promise<Socket>;
  /** Certificates for SMTP, so that mail trusts the same authorities as HTTP. */
  secureContext(tls: TlsSettings): Promise<SecureContext>;
  /** Environment of this process. Programs get only PATH and a few others of it. */
  readonly environment: Readonly<Record<string, string | undefined>>;
}

export interface ReceiverContext extends ReceiverHost {
  /** Must be applied to text of the other side before it is shortened. */
  readonly redact: Redact;
}

/** For one receiver or heartbeat. A reload adds the new secrets, and the old ones stay hidden. */
export function receiverContext(destination: Destination, host: ReceiverHost): ReceiverContext {
  const proxies = Object.entries(host.environment).filter(([name]) => /^https?_proxy$/i.test(name));
  const atStart = [
    ...host.secrets(),
    ...secretsOf(destination),
    ...possibleSecretsOf(destination),
    ...credentialsIn(proxies),
  ];
  return { ...host, redact: (text, cuts) => redactor([...atStart, ...host.secrets()])(text, cuts) };
}

/** Creates a receiver of one type. `index.ts` adds its name, and removes secrets from its answers. */
export type MakeReceiver<Type extends ReceiverType> = (
  config: ReceiverOf<Type>,
  ports: ReceiverContext,
) => Omit<Receiver, 'name'>;
