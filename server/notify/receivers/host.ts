/** What receivers need from the host. */
import type { Socket } from 'node:net';
import type { SecureContext } from 'node:tls';
import type { HttpClient } from '../../../proto/check-host.ts';
import type { Clock, Endpoint, Spawner } from '../../../proto/host.ts';
import type { TlsSettings } from '../../../proto/schema/definitions.ts';
import type { ReceiverOf, ReceiverType } from '../../../proto/schema/notify/receivers.ts';
import type { Receiver } from '../notification.ts';

export interface ReceiverHost {
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly http: HttpClient;
  readonly spawner: Spawner;
  /** Opens a TCP connection. Rejects when the signal aborts. */
  connect(target: Endpoint, signal: AbortSignal): Promise<Socket>;
  /** Certificates for SMTP, so that mail trusts the same authorities as HTTP. */
  secureContext(tls: TlsSettings): Promise<SecureContext>;
  /** Environment of this process. Programs get only PATH and a few others of it. */
  readonly environment: Readonly<Record<string, string | undefined>>;
}

/** Creates a receiver of one type. `index.ts` adds its name, and removes secrets from its answers. */
export type MakeReceiver<Type extends ReceiverType> = (
  config: ReceiverOf<Type>,
  ports: ReceiverHost,
) => Omit<Receiver, 'name'>;
