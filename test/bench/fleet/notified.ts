/** Counts what the webhook was told. */
import type { CountingWebhook } from '../../e2e/counting-webhook.ts';

/** How many of `keys` (`NODE/CHECK`, once for each failure) notifications of these kinds have named. */
export function countNamed(
  webhook: CountingWebhook,
  keys: readonly string[],
  kinds: readonly string[],
): number {
  const named = new Map<string, number>();
  for (const { Kind, Alerts } of webhook.accepted.values()) {
    if (!kinds.includes(Kind)) continue;
    for (const { Node, Check } of Alerts)
      named.set(`${Node}/${Check}`, (named.get(`${Node}/${Check}`) ?? 0) + 1);
  }
  return keys.filter((key) => {
    const left = named.get(key) ?? 0;
    named.set(key, left - 1);
    return left > 0;
  }).length;
}

/**
 * How many checks the notifications of these kinds have counted without naming them. A notification names
 * only its first 20 checks, and that many fail together when the agents deliver their journals after a long
 * election.
 */
export function countUnnamed(webhook: CountingWebhook, kinds: readonly string[]): number {
  return [...webhook.accepted.values()]
    .filter(
      ({ Kind, Alerts }) => kinds.includes(Kind) && Alerts.some(({ Check }) => Check.startsWith('ttl-')),
    )
    .reduce((sum, { Total, Alerts }) => sum + Total - Alerts.length, 0);
}

/**
 * Failed nodes in the newest notification of each incident. A large one names only some, and gives their
 * number.
 */
export function countFailedNodes(webhook: CountingWebhook): number {
  const newest = new Map([...webhook.accepted.values()].map((each) => [each.Incident, each]));
  return [...newest.values()]
    .filter(({ Alerts }) =>
      Alerts.every(({ Status, Node }) => Status === 'failed' && Node.startsWith('node-')),
    )
    .reduce((sum, { Total }) => sum + Total, 0);
}
