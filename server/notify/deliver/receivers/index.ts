/** Creates receivers from the configuration. */

import { messageOf } from '../../../../proto/errors.ts';
import type { ReceiverConfig, ReceiverType } from '../../../../proto/schema/notify/receivers.ts';
import { withoutBidiControls } from '../../../../proto/text/control-chars.ts';
import type { DeliveryResult, Notification, Receiver } from '../../notification.ts';
import { placesOf, withoutPlaces } from '../places.ts';
import { alertmanager } from './alertmanager.ts';
import { apprise } from './apprise.ts';
import { email } from './email.ts';
import { exec } from './exec.ts';
import { type MakeReceiver, type ReceiverContext, type ReceiverHost, receiverContext } from './host.ts';
import { ntfy } from './ntfy.ts';
import { pagerduty } from './pagerduty.ts';
import { peerOf } from './peer.ts';
import { slack } from './slack.ts';
import { teams } from './teams.ts';
import { telegram } from './telegram.ts';
import { webhook } from './webhook.ts';

export type { ReceiverHost } from './host.ts';

const makers: { readonly [Type in ReceiverType]: MakeReceiver<Type> } = {
  webhook,
  alertmanager,
  slack,
  email,
  pagerduty,
  ntfy,
  telegram,
  teams,
  apprise,
  exec,
};

/**
 * Creates a receiver from a validated `config`. The results that the receiver returns never contain secrets
 * from the configuration.
 */
export function makeReceiver(config: ReceiverConfig, host: ReceiverHost): Receiver {
  const make = makers[config.type] as MakeReceiver<ReceiverType>;
  const context = receiverContext(config, host);
  const receiver = make(config, context);
  return {
    ...receiver,
    name: config.name,
    places: placesOf(config),
    peer: () => peerOf(config),
    async send(notification, signal) {
      try {
        const { informedPlaces } = notification;
        const rest = informedPlaces ? make(withoutPlaces(config, informedPlaces), context) : receiver;
        return redacted(await rest.send(inReadingOrder(notification), signal), context);
      } catch (error) {
        return redacted({ kind: 'retry', reason: messageOf(error) }, context);
      }
    },
  };
}

/**
 * Removes the characters that reverse text from every field, because a host could otherwise make one name look
 * like another. Programs and paging services show these fields to people too.
 */
function inReadingOrder(notification: Notification): Notification {
  return JSON.parse(withoutBidiControls(JSON.stringify(notification)));
}

function redacted(result: DeliveryResult, { redact }: ReceiverContext): DeliveryResult {
  if (result.kind !== 'delivered') return { ...result, reason: redact(result.reason) };
  const { kind, detail, warning } = result;
  return { kind, detail: redact(detail), ...(warning && { warning: redact(warning) }) };
}
