/**
 * Says where the notifications of a receiver arrive. A receiver that gets a new place is sent the open problems
 * again. A new password, token, header or wording leads to the same place.
 */

import { hash } from 'node:crypto';
import { recipientsIn } from '../../../proto/schema/notify/mail-addresses.ts';
import type { ReceiverConfig } from '../../../proto/schema/notify/receivers.ts';

/**
 * Returns a short hash for each place, because a URL can be a secret and the result is stored. `config` must have
 * its references to secrets resolved.
 */
export function placesOf(config: ReceiverConfig): string[] {
  return addressesOf(config).map((parts) =>
    hash('sha256', JSON.stringify([config.type, parts])).slice(0, 12),
  );
}

/** Returns the receiver without the recipients of a mail that are among these places, unless none would be left. */
export function withoutPlaces(config: ReceiverConfig, places: readonly string[]): ReceiverConfig {
  if (config.type !== 'email') return config;
  const all = placesOf(config);
  const to = config.to.flatMap(recipientsIn).filter((_, at) => !places.includes(all[at]!));
  return to.length === 0 ? config : { ...config, to };
}

function addressesOf(config: ReceiverConfig): Array<ReadonlyArray<string | number | undefined>> {
  switch (config.type) {
    // Its open alerts are repeated all the time.
    case 'alertmanager':
      return [];
    case 'email':
      return config.to.flatMap(recipientsIn).map((each) => [hostOf(config.server), mailboxOf(each)]);
    case 'exec':
      return [[...config.args, ...variablesWithoutLogin(config.env)]];
    // The login of an Apprise URL often is the recipient.
    case 'apprise':
      return [[config.url]];
    case 'pagerduty':
      return [[withoutLogin(config.url), config.routing_key]];
    case 'telegram':
      return [[withoutLogin(config.url), `${config.chat_id}`, config.message_thread_id]];
    case 'slack':
      return [[withoutLogin(config.url), config.channel]];
    case 'ntfy':
    case 'teams':
    case 'webhook':
      return [[withoutLogin(config.url)]];
  }
}

/**
 * These parameters only prove that the sender may post. Any other may select the chat, even one named `token`, and
 * a repeated message does less harm than a missing one.
 */
const loginParameters = ['auth', 'password', 'secret', 'sig', 'signature'];

function withoutLogin(text = ''): string {
  const url = URL.parse(text);
  if (url === null) return text;
  for (const name of loginParameters) url.searchParams.delete(name);
  url.searchParams.sort();
  return url.host + url.pathname + url.search;
}

/** A program can get its recipient from a variable as well as from an argument. */
function variablesWithoutLogin(env: Readonly<Record<string, string>> = {}): string[] {
  const isLogin = (name: string) => /token|passw|secret|api_?key/i.test(name);
  return Object.entries(env)
    .flatMap(([name, value]) => (isLogin(name) ? [] : `${name}=${value}`))
    .sort();
}

function hostOf(server: string): string {
  return server.replace(/:\d+$/, '').toLowerCase();
}

/** Leaves out the display name. */
function mailboxOf(address: string): string {
  return address
    .replace(/^.*<|>\s*$/g, '')
    .trim()
    .toLowerCase();
}
