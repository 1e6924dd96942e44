/** Sends notifications by HTTP. */
import { NetworkError } from '../../../../../proto/runtime/check-host.ts';
import type { ReceiverConfig } from '../../../../../proto/schema/notify/receivers.ts';
import type { DeliveryResult, Notification } from '../../../notification.ts';
import type { ReceiverContext } from '../host.ts';
import { connectionReason } from './connection-reason.ts';
import { withDiscordPause, withDiscordVersion } from './discord.ts';
import { type Answer, resultOf } from './http-result.ts';
import { oneLineOfPage } from './one-line.ts';
import { timeoutMsOf, timeoutTextOf, tlsSettingsOf } from './settings.ts';
import { shortened } from './shortened.ts';

export interface Message {
  readonly url: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** The request body. A string is sent as it is, and any other value is encoded as JSON. */
  readonly body: unknown;
}

export interface HttpOptions {
  readonly config: Exclude<ReceiverConfig, { type: 'email' | 'apprise' | 'exec' }>;
  readonly ports: ReceiverContext;
  readonly signal: AbortSignal;
  /**
   * Lets a receiver type inspect the response body and override `result`, which is derived from the HTTP
   * status alone.
   */
  readonly interpret?: (answer: Answer, result: DeliveryResult) => DeliveryResult;
}

const excerptSourceCharsMax = 16_384;

/**
 * Posts the notification. If the receiver responds that it is too large (413), posts it once more with less
 * text.
 */
export async function post(
  notification: Notification,
  options: HttpOptions,
  compose: (notification: Notification) => Message,
): Promise<DeliveryResult> {
  try {
    let answer = await request('POST', compose(notification), options);
    if (answer.status === 413) answer = await request('POST', compose(shortened(notification)), options);
    const result = resultOf(answer, options.ports.clock.wallMs());
    return options.interpret?.(answer, result) ?? result;
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    return { kind: 'retry', reason: reasonOf(error, options.config) };
  }
}

/**
 * Sends one HTTP request to the receiver, and rejects with a NetworkError if that fails. Redirects are not
 * followed, because the message and its secrets would go to an address that is not configured.
 */
export async function request(
  method: 'GET' | 'POST',
  message: Message,
  { config, ports, signal }: HttpOptions,
): Promise<Answer> {
  const body = typeof message.body === 'string' ? message.body : JSON.stringify(message.body);
  const headers = {
    ...(method === 'POST' ? { 'Content-Type': 'application/json' } : {}),
    ...message.headers,
    ...config.headers,
  };
  const response = await ports.request({
    method,
    url: withDiscordVersion(message.url),
    // A header from the receiver's configuration replaces rollcall's header of the same name, regardless of
    // upper and lower case.
    headers: Object.fromEntries(
      new Map(Object.entries(headers).map((header) => [header[0].toLowerCase(), header])).values(),
    ),
    body,
    timeoutMs: timeoutMsOf(config),
    tls: tlsSettingsOf(config),
    signal,
  });
  const start = response.body.slice(0, excerptSourceCharsMax);
  const cuts = start.length < response.body.length ? /$/g : undefined;
  return withDiscordPause(message.url, {
    ...response,
    excerpt: () => oneLineOfPage(ports.redact(start, cuts)),
  });
}

function reasonOf({ code, message }: NetworkError, config: HttpOptions['config']): string {
  if (code === 'ETIMEDOUT') return `no answer within ${timeoutTextOf(config)} (${message})`;
  return connectionReason(code, message);
}
