/** Settings that several types of receivers have, converted from the text in the configuration. */
import type { TlsSettings } from '../../../../../proto/schema/definitions.ts';
import type { ReceiverConfig } from '../../../../../proto/schema/notify/receivers.ts';
import { parseDuration } from '../../../../../proto/time/duration.ts';

/** Returns the timeout of one attempt as it is written in the configuration, such as `10s`. */
export function timeoutTextOf({ type, timeout }: ReceiverConfig): string {
  // Apprise needs about a second of CPU time to start, and several requests for some services.
  return timeout ?? (type === 'apprise' ? '30s' : '10s');
}

/** Returns the timeout of one delivery attempt in milliseconds. */
export function timeoutMsOf(config: ReceiverConfig): number {
  const parsed = parseDuration(timeoutTextOf(config));
  if (!parsed.ok) throw new Error(parsed.message);
  return parsed.ms;
}

export function tlsSettingsOf(config: Exclude<ReceiverConfig, { type: 'apprise' | 'exec' }>): TlsSettings {
  return {
    serverName: config.tls_server_name ?? '',
    skipVerify: config.tls_skip_verify ?? false,
    caFile: config.tls_ca_file ?? '',
    certFile: config.tls_cert_file ?? '',
    keyFile: config.tls_key_file ?? '',
  };
}
