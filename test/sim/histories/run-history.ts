/** Runs a history against rollcall, and lets the model judge what the receivers got. */

import type { Violation } from '../checkers/violations.ts';
import type { History, Message } from './history.ts';
import { SimLeader } from './leader.ts';
import { Model } from './model.ts';
import { compareWithWebhook, script, webhook, withReceiver } from './script.ts';

export interface HistoryResult {
  readonly violations: readonly Violation[];
  readonly messages: readonly Message[];
}

export async function runHistory(given: History): Promise<HistoryResult> {
  const history = withReceiver(given, webhook);
  const leader = new SimLeader(history);
  await leader.run();
  const { messages, errors, subscriberErrors } = leader;
  const violations = errors.slice(0, 1).map((text) => ({ rule: 'no errors', text }));
  violations.push(...subscriberErrors.slice(0, 1).map((text) => ({ rule: 'subscribers agree', text })));
  return {
    violations: [
      ...violations,
      ...judge(withReceiver(history, script), messages),
      ...compareWithWebhook(messages, history.endS),
    ],
    messages,
  };
}

function judge(history: History, messages: readonly Message[]): Violation[] {
  const model = new Model(history.configuration);
  const steps = [...history.steps];
  const unread = [...messages];
  for (; model.nowS < history.endS; model.nowS++) {
    while (steps[0]?.atS === model.nowS) model.apply(steps.shift()!);
    model.tick();
    while (unread[0]?.atS === model.nowS) model.receive(unread.shift()!);
  }
  return [...model.violations].map(([rule, text]) => ({ rule, text }));
}

/** One line for each step and each message. */
export function timelineOf({ configuration, steps }: History, messages: readonly Message[]): string[] {
  const show = (value: unknown) => JSON.stringify(value).replaceAll('"', '');
  const lines = [
    { atS: 0, text: show(configuration) },
    ...steps.map(({ atS, ...step }) => ({ atS, text: Object.values(step).map(show).join(' ') })),
    ...messages.map(({ atS, to, kind, severity, incident, alerts }) => ({
      atS,
      text: `  ${to} gets ${kind} (${severity}, ${incident}): ${alerts.map(({ subject, status }) => `${subject} ${status}`).join(', ')}`,
    })),
  ];
  return lines.sort((a, b) => a.atS - b.atS).map(({ atS, text }) => `${atS} s  ${text}`);
}
