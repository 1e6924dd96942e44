/** Compares subscribers that have a filter with receivers that have the same route. */
import { everyEvent } from '../../../proto/filter/event-filter.ts';
import { compileSubscription } from '../../../proto/filter/problem-ends.ts';
import type { Observer } from './observer.ts';

export const selections = [
  { receiver: 'of-host', match: { node: 'lisbon-1' }, filter: { nodes: ['lisbon-1'] } },
  { receiver: 'of-site', match: { meta: { site: 'porto' } }, filter: { sites: ['porto'] } },
  { receiver: 'of-pattern', match: { node: '*-2' }, filter: { expression: 'Node matches "-2$"' } },
];

/** Returns the first failure that only the subscriber or only the receiver has heard of, or ''. */
export function subscribersDifference({ events, messages }: Observer): string {
  // All receivers get the other warnings of the servers, which stand for no host.
  const isCompared = (name: string) => !/\/_(?!server_remote)/.test(name);
  for (const { receiver, filter } of selections) {
    const heard = events
      .filter(compileSubscription({ ...everyEvent, kinds: ['alert.*'], ...filter }, () => undefined))
      .map(({ Node, Check }) => `${Node}/${Check}`);
    const told = messages
      .filter((message) => message.receiver === receiver)
      .flatMap(({ alerts }) => alerts.map(({ node, check }) => `${node}/${check}`));
    const name = [...heard, ...told]
      .filter(isCompared)
      .find((each) => heard.includes(each) !== told.includes(each));
    if (name !== undefined)
      return `only the ${told.includes(name) ? 'receiver' : 'subscriber'} ${receiver} knows of ${name}`;
  }
  return '';
}
