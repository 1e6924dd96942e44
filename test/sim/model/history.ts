/** What happens to a fleet. All times are seconds since the fleet was healthy and complete. */
import type { Fleet, Thing } from '../pairs/fleet.ts';

export interface Period {
  readonly thing: Thing;
  readonly fromS: number;
  readonly toS: number;
}

export interface Failure extends Period {
  /**
   * A host or site loses power unless it `is shut down`, and a job reports failures unless it `does not run`.
   * A website that `fails` answers with status 502. One that `fails in part` does so at every second request.
   */
  readonly how:
    | 'fails'
    | 'is shut down'
    | 'does not run'
    | 'gives no answer'
    | 'fails in part'
    | 'has a warning'
    | 'has no host';
  /** A scheduler deregisters the failing instance of a service after `runS`, and tries again after `pauseS`. */
  readonly loop?: { readonly runS: number; readonly pauseS: number };
  /** The failure of a host ends with `force-leave`. A new host of that name joins `replacedAfterS` later. */
  readonly isRetired?: boolean;
}

export const replacedAfterS = 500;

export interface Quiet extends Period {
  readonly way: 'silence' | 'planned maintenance' | 'maintenance mode' | 'pause' | 'closing hours';
  readonly isEndedByHand: boolean;
  /** Nobody ends it: at `toS`, its host is retired, or its website is replaced by another one of that name. */
  readonly isEndedByRemoval?: boolean;
}

export type Action = {
  readonly atS: number;
} /** A deployment replaces the instance of a service, and the new one fails for less than its start period. */ & (
  | { readonly what: 'is acknowledged' | 'is deployed' | 'is deployed with a canary'; readonly thing: Thing }
  /** A customer follows the link in the newest message to `receiver` about the thing, if there is one. */
  | { readonly what: 'is acknowledged by link'; readonly thing: Thing; readonly receiver: string }
  /** A receiver is removed together with its route, and comes back with the same name and destination. */
  | { readonly what: 'gets another destination' | 'is removed' | 'is added again'; readonly receiver: string }
  /** The chat `to` gets the default routes, in place of the chat that had them. At first, that is `ops`. */
  | { readonly what: 'the duty is handed over'; readonly to: string }
  /** The servers lose all that has happened since `backupS`. */
  | { readonly what: 'the servers are restored'; readonly backupS: number }
  | {
      readonly what:
        | 'a host joins'
        | 'all clocks are set a week ahead'
        | 'the leader hands over'
        | 'the leader restarts'
        | 'the leader is killed';
    }
);

export interface History {
  readonly fleet: Fleet;
  /** These have a warning whenever they do not fail. */
  readonly warnings: readonly Thing[];
  readonly failures: readonly Failure[];
  readonly quiets: readonly Quiet[];
  readonly actions: readonly Action[];
  readonly endS: number;
  /** Set if only the listed failures happen. With real agents, a failure also breaks what needs that thing. */
  readonly isExact?: boolean;
  /** Without this, there is only the webhook `ops`. With it, `ops` and `shop` are chats. */
  readonly teams?: {
    /** The websites and jobs that name `shop` in `receivers`, in place of `ops`. */
    readonly ofShop: readonly Thing[];
    readonly refusals: readonly Refusal[];
    /** The chat on duty has no key `default`, and so gets only what no written route takes. */
    readonly getsRest?: boolean;
    /** The first route sends the problems of this thing to nobody. */
    readonly ofNobody?: Thing;
  };
  /** Further receivers, which get critical problems by written routes. */
  readonly programs?: readonly Program[];
}

export interface Program {
  readonly name: string;
  /** The `delay` of its route, or with an escalation the sum of both waits. */
  readonly delayS: number;
  /** It has no route of its own: the route of that program escalates to it. */
  readonly escalatedFrom?: string;
  /** Its route has `flapping: false`. */
  readonly hearsEveryChange?: boolean;
  readonly repeatS?: number;
  /** How long its group may hold a message back. */
  readonly groupS?: number;
  /** The only node that its route selects. */
  readonly node?: string;
  /** Its route applies only on Saturdays and Sundays. Each history begins on a Thursday at 00:00. */
  readonly isForWeekends?: boolean;
}

/** A chat refuses all messages. */
export interface Refusal extends Omit<Period, 'thing'> {
  readonly receiver: string;
  /** It answers with HTTP 400, after which a message is not simply tried again. */
  readonly isRejection?: boolean;
}

/** What could be seen of rollcall from outside. */
export interface Observed {
  /** In order. */
  readonly told: readonly Told[];
  readonly recorded: readonly Recorded[];
  /** The actions `is acknowledged by link` that have found a link, and that rollcall has accepted. */
  readonly clicks?: ReadonlySet<Action>;
  /** When the first message of a refusal was refused. */
  readonly firstRefusedS: ReadonlyMap<Refusal, number>;
  /** The same without the warnings about the servers, which are not queued. */
  readonly firstQueuedS: ReadonlyMap<Refusal, number>;
}

/** What rollcall has recorded of a website from this second on; '' is unknown. */
export interface Recorded {
  readonly name: string;
  readonly fromS: number;
  readonly status: string;
}

/** One message about one thing. */
export interface Told {
  readonly atS: number;
  readonly receiver: string;
  /** How often the receiver's destination had changed before it got the one to which the message went. */
  readonly destination?: number;
  /** The name of a thing, `service NAME` for a whole service, `receiver NAME` for a broken chat, or `NODE/CHECK` for a built-in check. */
  readonly name: string;
  readonly kind: string;
  readonly status: string;
  /** Set if a message of another kind than `resolved` says that the problem is over for this receiver. */
  readonly hasEnded?: boolean;
  /** For the kind `restored`, the status of each thing that the message lists as open. */
  readonly open?: ReadonlyMap<string, string>;
  readonly title: string;
  readonly text: string;
}

/** The `name` of `Told` for what an alert is about. `own` is the thing with that node and check. */
export function nameOf(
  own: Thing | undefined,
  { node, check, service }: Record<'node' | 'check' | 'service', string>,
  title: string,
): string {
  if (check === '_server_delivery') return `receiver ${/^(?:Receiver )?(\S+)/.exec(title)?.[1]}`;
  return own?.name ?? (node === '' ? `service ${service}` : `${node}/${check}`);
}

export function describe(
  { fleet, warnings, failures, quiets, actions, teams }: History,
  told: readonly Told[],
): string[] {
  const things = fleet.groups
    .flat()
    .map(({ kind, name, intervalS, on, dependsOn }) =>
      [`${kind} ${name} (${intervalS} s)`, on && `on ${on.name}`, dependsOn && `depends on ${dependsOn.name}`]
        .filter(Boolean)
        .join(' '),
    );
  const lines: Array<readonly [number, string]> = [
    ...warnings.map(({ name }) => [0, `${name} has a warning whenever it does not fail`] as const),
    ...failures.flatMap(
      ({ thing, how, loop, isRetired, fromS, toS }) =>
        [
          [
            fromS,
            `${thing.name} ${how}${loop ? `, and is removed after ${loop.runS} s for ${loop.pauseS} s` : ''}`,
          ],
          [toS, `${thing.name} ${isRetired ? 'is retired' : `no longer ${how}`}`],
        ] as const,
    ),
    ...quiets.flatMap(
      ({ thing, way, fromS, toS, isEndedByHand, isEndedByRemoval }) =>
        [
          [fromS, `${thing.name}: ${way} begins`],
          [
            toS,
            `${thing.name}: ${way} ends ${isEndedByRemoval ? 'with its replacement' : isEndedByHand ? 'by hand' : 'by itself'}`,
          ],
        ] as const,
    ),
    ...(teams?.ofShop ?? []).map(({ name }) => [0, `${name} belongs to shop`] as const),
    ...(teams?.refusals ?? []).map(
      ({ receiver, fromS, toS, isRejection }) =>
        [fromS, `${receiver} ${isRejection ? 'rejects' : 'refuses'} messages until ${toS}`] as const,
    ),
    ...(teams?.getsRest ? [[0, 'the chat on duty gets what no route takes'] as const] : []),
    ...(teams?.ofNobody ? [[0, `a route sends ${teams.ofNobody.name} to nobody`] as const] : []),
    ...actions.map((each) => [each.atS, textOf(each)] as const),
    ...told.map(
      ({ atS, receiver, name, kind, status, title }) =>
        [atS, `    ${receiver}: ${kind} ${name} ${status}: "${title}"`] as const,
    ),
  ];
  const timeline = lines
    .sort(([a], [b]) => a - b)
    .map(([atS, text]) => `${atS.toFixed(1).padStart(7)}  ${text}`);
  return [`${fleet.servers} servers, ${things.join(', ')}`, ...timeline];
}

function textOf(action: Action): string {
  if ('thing' in action)
    return `${action.thing.name} ${action.what}${'receiver' in action ? ` of ${action.receiver}` : ''}`;
  if ('receiver' in action) return `${action.receiver} ${action.what}`;
  if ('to' in action) return `${action.what} to ${action.to}`;
  return 'backupS' in action ? `${action.what} to ${action.backupS} s` : action.what;
}

/** The name with which the customer behind a receiver acknowledges. */
export function guestOf(receiver: string): string {
  return `${receiver}-guest`;
}

/** Decides whether a chat refuses a message, and notes the first refused ones for `Observed`. */
export class Refusals {
  readonly firstRefusedS = new Map<Refusal, number>();
  readonly firstQueuedS = new Map<Refusal, number>();
  readonly #all: readonly Refusal[];

  constructor({ teams }: History) {
    this.#all = teams?.refusals ?? [];
  }

  refuses(
    chat: string,
    nowS: number,
    alerts: ReadonlyArray<{ readonly check: string }>,
  ): Refusal | undefined {
    const refusal = this.#all.find(
      ({ receiver, fromS, toS }) => receiver === chat && fromS <= nowS && nowS < toS,
    );
    if (refusal === undefined) return undefined;
    if (!this.firstRefusedS.has(refusal)) this.firstRefusedS.set(refusal, nowS);
    if (!this.firstQueuedS.has(refusal) && !alerts[0]?.check.startsWith('_server'))
      this.firstQueuedS.set(refusal, nowS);
    return refusal;
  }
}
