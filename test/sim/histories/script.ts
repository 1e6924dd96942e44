/** Compares a script that subscribes to `alert.*` with a webhook that has the default route. */
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { Violation } from '../checkers/violations.ts';
import { type Configuration, type History, type Message, subjectOf } from './history.ts';

/** The addresses of the two. */
export const script = 'script';
export const webhook = 'default';

/** A webhook gets many failures at once in one incident, which is updated once a minute. */
const laterSMax = 75;

/** Adds a receiver for critical problems to all configurations of the history. */
export function withReceiver(history: History, to: string): History {
  const add = ({ receivers, routes }: Configuration): Configuration => ({
    receivers: [...receivers, { address: to, name: to }],
    routes: [...routes, { to, match: { severity: 'critical' } }],
  });
  const steps = history.steps.map((step) =>
    step.kind === 'reload' ? { ...step, configuration: add(step.configuration) } : step,
  );
  return { ...history, configuration: add(history.configuration), steps };
}

/**
 * Presents an `alert.*` event as a notification, so that the model can judge it by the rules for receivers.
 */
export function messageOf(
  { Offset, Ref, Node, Check, Service, To, Output }: HealthEvent,
  atS: number,
): Message {
  const hasEnded = To === 'passing';
  const status = hasEnded && Output.includes('has a warning') ? 'warning' : To;
  const alerts = [{ subject: subjectOf(Node, Check || Service), status, hasEnded }];
  return {
    atS,
    to: script,
    incident: `${Ref || Offset}`,
    kind: hasEnded ? 'resolved' : 'firing',
    severity: To,
    alerts,
  };
}

/**
 * Each failure of which one of the two is told must be known to the other at about that time, and both know
 * the same in the end.
 */
export function compareWithWebhook(messages: readonly Message[], endS: number): Violation[] {
  const all = [script, webhook].flatMap((to) =>
    periodsOf(messages.filter((each) => each.to === to && each.atS < endS)),
  );
  const alone = all.find(({ to, subject, fromS, untilS }) => {
    const others = all.filter((other) => other.to !== to && other.subject === subject);
    const [earliestS, latestS] = to === script ? [fromS, fromS + laterSMax] : [fromS - laterSMax, fromS];
    const isKnown = others.some((other) => other.fromS <= latestS && other.untilS >= earliestS);
    return !isKnown || (untilS === Infinity && others.every((other) => other.untilS < Infinity));
  });
  if (alone === undefined) return [];
  return [
    {
      rule: 'scripts hear what webhooks hear',
      text: `only ${alone.to} knows ${alone.subject} from ${alone.fromS} to ${alone.untilS} s`,
    },
  ];
}

/** The periods in which the receiver of these messages has believed that something is failing. */
function periodsOf(messages: readonly Message[]) {
  const periods: Array<{ to: string; incident: string; subject: string; fromS: number; untilS: number }> = [];
  for (const { to, incident, kind, alerts, atS } of messages) {
    for (const { subject, hasEnded } of alerts) {
      let period = periods.find(
        (each) => each.incident === incident && each.subject === subject && each.untilS === Infinity,
      );
      if (period === undefined) {
        period = { to, incident, subject, fromS: atS, untilS: Infinity };
        periods.push(period);
      }
      if (hasEnded || kind === 'resolved' || kind === 'steady') period.untilS = atS;
    }
  }
  return periods;
}
