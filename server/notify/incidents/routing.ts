/** Which receivers are notified of a problem, and how. */
import type {
  NotifyConfig,
  RouteConfig,
  RouteMatch,
  Severity,
} from '../../../proto/schema/notify/settings.ts';
import { matchesGlob } from '../../../proto/text/glob.ts';

/** What routes can select of a node, or of a check. Texts are '' and lists empty where there is nothing. */
export interface Subject {
  readonly node: string;
  /** Id of the service. */
  readonly service: string;
  readonly serviceName: string;
  /** Id of the check; '' for a node. */
  readonly check: string;
  readonly checkName: string;
  readonly tags: readonly string[];
  readonly datacenter: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Metadata of the node and of the service; the service's wins. */
  readonly meta: Readonly<Record<string, string>>;
}

/** How one receiver is notified of the problems that match. */
export interface Target {
  readonly receiver: string;
  readonly delayMs: number;
  readonly group: readonly string[] | null;
  readonly groupWaitMs: number;
  readonly groupIntervalMs: number;
  readonly repeatMs: number | null;
  readonly resolved: boolean;
  readonly flapping: boolean;
  /** Part of `delayMs`: how long others had time to acknowledge the problem. 0: notified at once. */
  readonly escalatesAfterMs: number;
}

interface Rule {
  readonly target: Target;
  readonly match: RouteMatch;
}

export class Routing {
  readonly #rules: readonly Rule[];

  constructor({ routes }: Pick<NotifyConfig, 'routes'>) {
    this.#rules = routes.flatMap(rulesOf);
  }

  /** One target for each receiver: the first route that matches and names it. */
  targets(subject: Subject, severity: Severity): ReadonlyMap<string, Target> {
    const found = new Map<string, Target>();
    for (const { target, match } of this.#rules) {
      if (!found.has(target.receiver) && matches(match, subject, severity))
        found.set(target.receiver, target);
    }
    return found;
  }
}

/** For an incident that no route selects after a change of the configuration: only its end is notified. */
export function noRoute(receiver: string): Target {
  const times = { delayMs: 0, groupWaitMs: 0, groupIntervalMs: 0, escalatesAfterMs: 0 };
  return { ...times, receiver, group: null, repeatMs: null, resolved: true, flapping: false };
}

function rulesOf(route: RouteConfig): Rule[] {
  const { receivers, match, escalation, ...how } = route;
  const direct = receivers.map((receiver) => ({ target: { ...how, receiver, escalatesAfterMs: 0 }, match }));
  if (escalation === null) return direct;
  const { afterMs, receivers: next } = escalation;
  const delayMs = how.delayMs + afterMs;
  const later = next.map((receiver) => ({
    target: { ...how, receiver, delayMs, escalatesAfterMs: afterMs },
    match,
  }));
  return [...direct, ...later];
}

export function matches(match: RouteMatch, subject: Subject, severity: Severity): boolean {
  const { node, service, check, tag, datacenter, labels = {}, meta = {} } = match;
  return (
    (match.severity === undefined || match.severity.includes(severity)) &&
    isOneOf(node, [subject.node]) &&
    isOneOf(service, [subject.service, subject.serviceName]) &&
    isOneOf(check, [subject.check, subject.checkName]) &&
    isOneOf(tag, subject.tags) &&
    isOneOf(datacenter, [subject.datacenter]) &&
    Object.entries(labels).every(([name, wanted]) => isOneOf(wanted, [subject.labels[name] ?? ''])) &&
    Object.entries(meta).every(([name, wanted]) => isOneOf(wanted, [subject.meta[name] ?? '']))
  );
}

/** Whether one of the values fits one of the patterns. A missing value, '', fits none. */
function isOneOf(patterns: readonly string[] | undefined, values: readonly string[]): boolean {
  if (patterns === undefined) return true;
  return values.some((value) => value !== '' && patterns.some((pattern) => matchesGlob(pattern, value)));
}

const fields = {
  node: ({ node }: Subject) => node,
  service: ({ serviceName, service }: Subject) => (serviceName === '' ? service : serviceName),
  check: ({ check }: Subject) => check,
  datacenter: ({ datacenter }: Subject) => datacenter,
} as const;

/** The values of the fields and labels by which problems are grouped, such as `datacenter=dc1 service=web`. */
export function groupOf(names: readonly string[], subject: Subject, severity: Severity): string {
  const textOf = (name: string) => {
    if (name === 'severity') return severity;
    if (Object.hasOwn(fields, name)) return fields[name as keyof typeof fields](subject);
    return subject.labels[name] ?? '';
  };
  return names.map((name) => `${name}=${textOf(name)}`).join(' ');
}
