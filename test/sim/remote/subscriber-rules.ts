/** Compares subscribers that have a filter with receivers that have the same route. */

import { everyEvent } from '../../../proto/filter/event-filter.ts';
import { eventView } from '../../../proto/filter/event-view.ts';
import { compileSubscription } from '../../../proto/filter/problem-ends.ts';
import type { Message, Observer } from './observer.ts';

export const selections = [
  { receiver: 'of-host', match: { node: 'lisbon-1' }, filter: { nodes: ['lisbon-1'] } },
  { receiver: 'of-site', match: { meta: { site: 'porto' } }, filter: { sites: ['porto'] } },
  { receiver: 'of-pattern', match: { node: '*-2' }, filter: { expression: 'Node matches "-2$"' } },
];

/** A message waits this long for the other hosts of a site. It then also covers a second failure of its host. */
const collectsMs = 10_000;

/** Returns the first failure of which the two have heard a different number of beginnings or ends, or ''. */
export function subscribersDifference({ events, messages }: Observer): string {
  // All receivers get the other warnings of the servers, which stand for no host.
  const isCompared = (name: string) => !/\/_(?!server_remote)/.test(name);
  for (const { receiver, filter } of selections) {
    const ofAlerts = { ...everyEvent, kinds: ['alert.*'], ...filter };
    const view = eventView(
      ofAlerts,
      compileSubscription(ofAlerts, () => undefined),
    );
    const heard = events
      .flatMap((event) => view(event) ?? [])
      // These receivers do not read the name of a server.
      .map(({ Kind, Node, Check, Time }) => ({
        kind: Kind,
        name: `${Check === '_server_remote' ? 'rollcall' : Node}/${Check}`,
        atMs: Date.parse(Time),
      }));
    const steps = heard.map(({ kind, name }) => `${kind} ${name}`);
    const told = stepsOf(messages.filter((message) => message.receiver === receiver));
    for (const step of new Set([...steps, ...told].filter(isCompared))) {
      const [got = 0, sent = 0] = [steps, told].map((all) => all.filter((each) => each === step).length);
      // Each failure that shares a message has one beginning less, and its predecessor one end less.
      const beginnings = heard.filter(
        ({ kind, name }) => kind === 'alert.opened' && step.endsWith(` ${name}`),
      );
      const shared = beginnings.filter(
        ({ atMs }, at) => at > 0 && atMs - beginnings[at - 1]!.atMs <= collectsMs,
      );
      if (sent > got || sent < got - shared.length)
        return `${step}: the subscriber ${receiver} has ${got}, and the receiver ${sent}`;
    }
  }
  return '';
}

/** Returns the beginnings and ends in these messages. Later messages of an incident repeat its failures. */
function stepsOf(messages: readonly Message[]): string[] {
  const steps = new Map<string, string>();
  for (const { incident, kind, alerts } of messages) {
    // Every receiver hears of a lost quorum, during which the servers cannot log an alert.
    if (kind === 'quorum_lost' || kind === 'quorum_back') continue;
    const hasEnded = kind === 'resolved' || kind === 'steady';
    for (const { node, check } of alerts) {
      const step = `alert.${hasEnded ? 'resolved' : 'opened'} ${node}/${check}`;
      steps.set(`${incident} ${step}`, step);
    }
  }
  return [...steps.values()];
}
