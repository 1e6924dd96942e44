/**
 * Compares what the receivers were told with the truth. It uses no code of the product. README.md lists the
 * rules.
 */
import type { Alert, Notification } from '../../../server/notify/notification.ts';
import type { WholeSystem } from '../system/cluster.ts';
import { liarName } from './fleet.ts';
import type { Subject, Truth } from './truth.ts';

/** The deadline for a change of a program, and for the return of a host. */
export const programMs = 30_000;
/**
 * The deadline for the failure of a host: the bound in docs/reference/liveness.md, and the delay of a route.
 */
export const hostMs = 125_000;
/** The interval of the checks. */
const intervalMs = 5_000;
/** The warnings with which rollcall reports a lie. */
const warningsAboutLies = ['_agent_name_conflict', '_agent_reachability', '_server_members'];

interface Tracked {
  readonly subject: Subject;
  /** The receivers at which an alert is open. */
  readonly open: Set<string>;
  state: ReturnType<Subject['state']>;
  sinceMs: number;
  /** When the state before the current one began. */
  earlierSinceMs: number;
  liarUntilMs: number;
  /** The receivers have known the current state. */
  wasTold: boolean;
}

export class AlertsChecker {
  readonly #system: WholeSystem;
  readonly #truth: Truth;
  readonly #count: (what: string) => void;
  readonly #tracked: ReadonlyMap<string, Tracked>;
  readonly #keys = new Set<string>();
  #serverFailedMs = Number.NEGATIVE_INFINITY;

  /** Gets the alerts about nodes that another checker knows, and returns false for all others. */
  checkElsewhere = (_receiver: string, _alert: Alert, _isOpen: boolean, _text: string) => false;

  constructor(system: WholeSystem, truth: Truth, count: (what: string) => void) {
    this.#system = system;
    this.#truth = truth;
    this.#count = count;
    const never = Number.NEGATIVE_INFINITY;
    const first = {
      state: 'healthy',
      sinceMs: never,
      earlierSinceMs: never,
      liarUntilMs: never,
      wasTold: true,
    } as const;
    this.#tracked = new Map(
      truth.subjects.map((subject) => [subject.key, { ...first, subject, open: new Set() }]),
    );
  }

  /** The deadlines begin again, because the server may have been the leader. */
  serverFailed(): void {
    this.#serverFailedMs = this.#system.clock.nowMs();
  }

  /** Whether the receivers know the state of everything that this node affects. */
  isTold(node: string): boolean {
    return [...this.#tracked.values()].every(
      ({ subject, wasTold }) => wasTold || !subject.nodes.includes(node),
    );
  }

  /** Call it after each change of the truth, and every second. */
  sample(): void {
    const nowMs = this.#system.clock.nowMs();
    for (const tracked of this.#tracked.values()) {
      const { subject, open } = tracked;
      const state = subject.state();
      if (state !== tracked.state)
        Object.assign(tracked, { state, earlierSinceMs: tracked.sinceMs, sinceMs: nowMs, wasTold: false });
      if (state === 'liar') tracked.liarUntilMs = nowMs;
      const missing = subject.receivers.filter((name) => !open.has(name));
      const untold = { failing: missing, healthy: [...open], either: [], liar: [] }[state];
      if (untold.length === 0) {
        if (!tracked.wasTold && state === 'failing') this.#count('told failures');
        tracked.wasTold = true;
      } else if (nowMs > this.#deadlineMs(tracked)) {
        const rule = state === 'failing' ? 'failures are told in time' : 'recoveries are told in time';
        this.#violate(rule, tracked, `${untold.join(', ')} was not told`);
      }
    }
  }

  receive({ key, kind, receiver, title, alerts }: Notification): void {
    if (this.#keys.has(key)) return;
    this.#keys.add(key);
    const text = `${receiver} was told "${title}"`;
    this.#system.note(`  ${text}`);
    if (!['firing', 'repeat', 'resolved', 'partly_resolved'].includes(kind)) {
      this.#system.violations.add('no false alarm', `${text} (${kind})`);
      return;
    }
    for (const alert of alerts) {
      if (this.checkElsewhere(receiver, alert, !kind.endsWith('resolved'), text)) continue;
      const tracked = this.#tracked.get(keyOf(alert));
      if (tracked !== undefined) this.#compare(tracked, receiver, !kind.endsWith('resolved'), text);
      else if (!kind.endsWith('resolved') && !this.#isAllowed(alert))
        this.#system.violations.add('no false alarm', `${text}: ${keyOf(alert)}: ${alert.output}`);
    }
  }

  #compare(tracked: Tracked, receiver: string, isOpen: boolean, text: string): void {
    const { subject, open, state, sinceMs, earlierSinceMs, liarUntilMs } = tracked;
    const nowMs = this.#system.clock.nowMs();
    if (isOpen) open.add(receiver);
    else open.delete(receiver);
    if (nowMs < liarUntilMs + programMs) return;
    const isResponsible = subject.receivers.includes(receiver);
    if (
      isOpen &&
      !isResponsible &&
      receiver !== 'everything' &&
      !this.#hasFailingDependent(subject, receiver)
    )
      this.#violate('only the right receivers are told', tracked, text);
    // A message can still be about an earlier state.
    if (
      isOpen &&
      state === 'healthy' &&
      nowMs > sinceMs + programMs &&
      !this.#hasOnlyUncheckedInstances(subject)
    )
      this.#violate('no false alarm', tracked, text);
    if (
      !isOpen &&
      isResponsible &&
      state === 'failing' &&
      nowMs > earlierSinceMs + programMs &&
      nowMs > sinceMs + 5_000
    )
      this.#violate('no false recovery', tracked, text);
  }

  /** Whether something of this receiver depends on `parent`, and fails or has only just recovered. */
  #hasFailingDependent(parent: Subject, receiver: string): boolean {
    const nowMs = this.#system.clock.nowMs();
    return [...this.#tracked.values()].some(
      ({ subject, state, sinceMs }) =>
        subject.parents?.includes(parent.key) &&
        subject.receivers.includes(receiver) &&
        (state !== 'healthy' || nowMs <= sinceMs + programMs),
    );
  }

  /**
   * Whether all working instances of a service have returned so recently that no check need have seen them.
   */
  #hasOnlyUncheckedInstances({ checks }: Subject): boolean {
    const isUnchecked = (key: string) => {
      const { state, sinceMs, wasTold } = this.#tracked.get(key)!;
      const nowMs = this.#system.clock.nowMs();
      // After the failure of a server, the result may wait until the agent has found another server.
      // The receivers do not show whether it has arrived if the host was stopped, which notifies nobody.
      const mayWait = !wasTold || sinceMs >= this.#serverFailedMs;
      const isDelayed = mayWait && nowMs <= this.#serverFailedMs + programMs;
      return state !== 'healthy' || nowMs <= sinceMs + intervalMs || isDelayed;
    };
    return checks?.every(isUnchecked) ?? false;
  }

  /** Whether an alert about something that the truth does not list is allowed. */
  #isAllowed({ node, check, status, service, serviceName = service }: Alert): boolean {
    if (node === liarName) return true;
    if (node === '' && check === '') return this.#truth.allows(serviceName);
    if (check === '_server_voter')
      return this.#tracked.get(`node ${node}`)!.open.size > 0 || !this.#truth.isUp(node);
    return status === 'warning' && warningsAboutLies.includes(check);
  }

  #deadlineMs({ subject, sinceMs, state }: Tracked): number {
    const hasFailedHost = state === 'failing' && subject.nodes.some((node) => !this.#truth.isUp(node));
    return Math.max(sinceMs, this.#serverFailedMs) + (hasFailedHost ? hostMs : programMs) + subject.extraMs;
  }

  #violate(rule: string, { subject, state, sinceMs }: Tracked, text: string): void {
    const since = (Math.max(0, sinceMs) / 1_000).toFixed(0);
    this.#system.violations.add(rule, `${subject.key} has been ${state} since ${since} s, and ${text}`);
  }
}

function keyOf({ node, check, service, serviceName = service }: Alert): string {
  if (check !== '') return `check ${node}/${check}`;
  return node === '' ? `service ${serviceName}` : `node ${node}`;
}
