/** Sends notifications by HTTP. */
import { NetworkError } from '../../../../proto/check-host.ts';
import type { ReceiverConfig } from '../../../../proto/schema/notify/receivers.ts';
import type { DeliveryResult, Notification } from '../../notification.ts';
import type { ReceiverHost } from '../host.ts';
import { connectionReason } from './connection-reason.ts';
import { type Answer, resultOf } from './http-result.ts';
import { timeoutMsOf, timeoutTextOf, tlsSettingsOf } from './settings.ts';
import { shortened } from './shortened.ts';

export interface Message {
  readonly url: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Text, or a value to be encoded as JSON. */
  readonly body: unknown;
}

export interface HttpOptions {
  readonly config: Exclude<ReceiverConfig, { type: 'email' | 'exec' }>;
  readonly ports: ReceiverHost;
  readonly signal: AbortSignal;
  /** Finds errors in answers whose status says success. Null: there is none. */
  readonly findError?: (answer: Answer) => string | null;
}

/** Enough for an error message, and for the alerts that Alertmanager returns. */
const bodyBytesMax = 1_048_576;

/** Sends the message, and a second time with less text if it is too large. */
export async function post(
  notification: Notification,
  options: HttpOptions,
  compose: (notification: Notification) => Message,
): Promise<DeliveryResult> {
  try {
    let answer = await request('POST', compose(notification), options);
    if (answer.status === 413) answer = await request('POST', compose(shortened(notification)), options);
    const result = resultOf(answer, options.ports.clock.wallMs());
    const error = result.kind === 'delivered' ? (options.findError?.(answer) ?? null) : null;
    return error === null ? result : { kind: 'retry', reason: `HTTP ${answer.status}, but ${error}` };
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    return { kind: 'retry', reason: reasonOf(error, options.config) };
  }
}

/**
 * Rejects with a NetworkError. Redirects are not followed: the message and its secrets would go to an address that is not
 * configured.
 */
export async function request(
  method: 'GET' | 'POST',
  message: Message,
  { config, ports, signal }: HttpOptions,
): Promise<Answer> {
  const body = typeof message.body === 'string' ? message.body : JSON.stringify(message.body);
  const headers = {
    'User-Agent': 'rollcall',
    ...(method === 'POST' ? { 'Content-Type': 'application/json' } : {}),
    ...message.headers,
    ...config.headers,
  };
  const response = await ports.http.request({
    method,
    url: message.url,
    headers: Object.entries(headers),
    body,
    timeoutMs: timeoutMsOf(config),
    bodyBytesMax,
    redirectsMax: 0,
    tls: tlsSettingsOf(config),
    signal,
  });
  return { ...response, body: new TextDecoder().decode(response.body) };
}

function reasonOf({ code, message }: NetworkError, config: HttpOptions['config']): string {
  if (code === 'ETIMEDOUT') return `no answer within ${timeoutTextOf(config)} (${message})`;
  return connectionReason(code, message);
}
