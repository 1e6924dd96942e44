/** Finds the server of a receiver, to which the leader connects when it tests its uplink. */
import { parseAddress } from '../../../../proto/parse/address.ts';
import type { Endpoint } from '../../../../proto/runtime/host.ts';
import type { ReceiverConfig } from '../../../../proto/schema/notify/receivers.ts';
import { submissionPort } from './email.ts';
import { defaultUrl as pagerdutyUrl } from './pagerduty.ts';
import { defaultUrl as telegramUrl } from './telegram.ts';

export function peerOf(config: ReceiverConfig): Endpoint | undefined {
  if (config.type === 'email') return parseAddress(config.server, submissionPort);
  const url = URL.parse(urlOf(config));
  if (url === null || !/^https?:$/.test(url.protocol)) return undefined;
  return parseAddress(url.host, url.protocol === 'https:' ? 443 : 80);
}

function urlOf(config: ReceiverConfig): string {
  if (config.type === 'pagerduty') return config.url ?? pagerdutyUrl;
  if (config.type === 'telegram') return config.url ?? telegramUrl;
  if (config.type === 'alertmanager') return [config.urls].flat()[0] ?? '';
  return 'url' in config ? config.url : '';
}
