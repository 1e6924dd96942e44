/** Creates receivers from the configuration. */
import { messageOf } from '../../../proto/errors.ts';
import type { ReceiverConfig, ReceiverType } from '../../../proto/schema/notify/receivers.ts';
import type { DeliveryResult, Receiver } from '../notification.ts';
import { alertmanager } from './alertmanager.ts';
import { redact, secretsOf } from './common/redact.ts';
import { email } from './email.ts';
import { exec } from './exec.ts';
import type { MakeReceiver, ReceiverHost } from './host.ts';
import { ntfy } from './ntfy.ts';
import { pagerduty } from './pagerduty.ts';
import { slack } from './slack.ts';
import { webhook } from './webhook.ts';

export type { ReceiverHost } from './host.ts';

const makers: { readonly [Type in ReceiverType]: MakeReceiver<Type> } = {
  webhook,
  alertmanager,
  slack,
  email,
  pagerduty,
  ntfy,
  exec,
};

/** `config` must be valid. No answer of the receiver has a secret of its configuration. */
export function makeReceiver(config: ReceiverConfig, ports: ReceiverHost): Receiver {
  const make = makers[config.type] as MakeReceiver<ReceiverType>;
  const receiver = make(config, ports);
  const secrets = secretsOf(config);
  return {
    ...receiver,
    name: config.name,
    async send(notification, signal) {
      try {
        return redacted(await receiver.send(notification, signal), secrets);
      } catch (error) {
        return redacted({ kind: 'retry', reason: messageOf(error) }, secrets);
      }
    },
  };
}

function redacted(result: DeliveryResult, secrets: readonly string[]): DeliveryResult {
  if (result.kind !== 'delivered') return { ...result, reason: redact(result.reason, secrets) };
  const { kind, detail, warning } = result;
  return { kind, detail: redact(detail, secrets), ...(warning && { warning: redact(warning, secrets) }) };
}
