/**
 * Says in the user's words what has happened, such as `webshop is down: 502 Bad Gateway`. Notifications, the
 * web page and `rollcall problems` share these titles.
 */

import { factsOfCause } from '../schema/check-cause-kinds.ts';
import { coveredBy } from '../schema/check-labels.ts';
import { deliveryCheckId, deliveryNamePrefix } from '../schema/constants.ts';
import type { NodeKind } from '../schema/node-kind.ts';
import type { ResultCause } from '../schema/result-cause.ts';
import { withoutEnd } from '../text/shorten.ts';
import { shortCause } from './check-output.ts';
import { joinNames } from './join-names.ts';
import { ownerOf, type ProblemNames, partOf, statusPhrase } from './problem-sentence.ts';

/** What a title needs from the catalog. */
export interface NodeFacts {
  /** Default: `host`. */
  readonly nodeKind?: NodeKind;
  /** The `title` of a target or cron job, which stands in place of its name. */
  readonly nodeTitle?: string;
  /**
   * Whether this check alone says if its target works, so that the title need not name the check. Missing if
   * the check may measure anything, such as the toner of a printer. Also set for the check of a service.
   */
  readonly isMainCheck?: boolean;
  /** Whether the service stays in service discovery although this check of it fails. */
  readonly keepsService?: boolean;
  /** What stands for the service if its name would fit several instances on the host; see `instanceName`. */
  readonly instance?: string;
  /** Whether the check is the warning that the agents of a target disagree. */
  readonly isTie?: boolean;
  /** Whether the problem has ended with the removal of its node, whose kind and title are then unknown. */
  readonly isNodeRemoved?: boolean;
  /** The id and the labels of the check. */
  readonly check?: string;
  readonly labels?: Readonly<Record<string, string>>;
}

export interface Title {
  /** The host, target, cron job, site or service. */
  readonly owner: string;
  /** The name of the check, or '' if the title is about the owner as a whole. */
  readonly part: string;
  /** The owner with the part: `disk on web-1` or `webshop (checkout)`. */
  readonly subject: string;
  /** The state, which usually begins with `is`, `has` or `was`. */
  readonly phrase: string;
  /** The short cause, or '' if the title has none. */
  readonly cause: string;
  /** The words before and after the owner, if the title is a sentence that does not begin with the owner. */
  readonly around?: readonly [before: string, after: string];
}

const causeLengthMax = 80;
/** The check of a program also fails because of a certificate, or because its client is missing. */
const notDown: ReadonlyArray<ResultCause['kind'] | undefined> = ['certificate', 'not-started'];
/** What precedes the unit in the name of a check that a pattern has found: `systemd units: caddy.service`. */
const beforeUnit = /^.*: (?=\S+\.(?:service|socket|timer|mount|automount|swap|path|target|scope)$)/;

/** `status` is the status of an open problem, or the status with which a problem has ended. */
export function titleOf(
  names: ProblemNames & NodeFacts & { readonly resultCause?: ResultCause | undefined },
  status: string,
  output: string,
): Title {
  const owner = names.nodeTitle ?? ownerOf(names);
  const whole = { owner, part: '', subject: owner, phrase: statusPhrase(status), cause: '' };
  const isCritical = status === 'critical';
  if (names.node === '' && names.checkName === '') {
    return isCritical ? { ...whole, phrase: serviceFailure(names.resultCause) } : whole;
  }
  if (names.check === deliveryCheckId) {
    const receiver = names.checkName.replace(deliveryNamePrefix, '');
    // A receiver that may be a customer's does not read the name of another one.
    if (receiver === names.checkName)
      return isCritical
        ? { ...whole, phrase: 'cannot deliver some notifications' }
        : { ...whole, subject: receiver };
    if (isCritical) return { ...whole, owner: receiver, subject: receiver, phrase: 'gets no messages' };
    // A team's receiver may have the name of its website, so "shop has recovered" could mean either.
    return { ...whole, owner: receiver, subject: `Receiver ${receiver}` };
  }
  if (names.isNodeRemoved && names.serviceName === '') return whole;
  if (names.isTie) return { ...whole, ...tieTitle(status, names.resultCause) };
  const kind = names.resultCause?.kind;
  const { meansDown = kind === 'uplink', isNetwork } = factsOfCause(names.resultCause);
  const short = withoutEnd(
    shortCause(output, kind === 'unit-failed' || kind === 'unit-problem'),
    causeLengthMax,
  );
  const withCause = {
    ...whole,
    ...(isCritical && { phrase: meansDown ? 'is down' : 'has a problem' }),
    cause: isCritical || status === 'warning' ? short : '',
  };
  switch (names.nodeKind) {
    case 'site':
      return { ...whole, subject: `Site ${owner}`, ...(status === 'failed' && { phrase: 'is unreachable' }) };
    case 'job':
      return isCritical ? { ...whole, ...jobFailure(names.resultCause) } : whole;
    case 'target': {
      const part = names.isMainCheck ? '' : names.checkName;
      // Nobody knows whether it is down, and the time does not count as such.
      const isCutOff =
        isCritical && names.resultCause?.kind === 'uplink' && names.resultCause.doubt === 'lost';
      return {
        ...withCause,
        ...(isCutOff && { phrase: 'is unreachable' }),
        ...(part !== '' && { part, subject: `${owner} (${part})` }),
      };
    }
    default: {
      const serviceName = names.instance ?? names.serviceName;
      const named = partOf({ ...names, serviceName });
      // The warnings of the servers about themselves begin with no short cause.
      if (named === '' || names.node === '' || names.check?.startsWith('_server_'))
        return { ...whole, part: named, subject: [owner, named].filter(Boolean).join(': ') };
      if (names.serviceName === '') {
        // A disk or a user's script may be critical while everything runs.
        const isDown = meansDown || (coveredBy(names.labels).length > 0 && !notDown.includes(kind));
        const failure = isDown ? 'is down' : kind === 'unit-failed' && 'has failed';
        const part = named.replace(beforeUnit, '');
        return {
          ...withCause,
          phrase: (isCritical && failure) || whole.phrase,
          part,
          subject: `${part} on ${owner}`,
        };
      }
      if (isNetwork) return { ...withCause, part: named, subject: `${named} on ${owner}` };
      // One failing check takes the service down, but its recovery says nothing about the other checks.
      const part = names.isMainCheck || withCause.cause !== '' ? serviceName : named;
      const isDown = isCritical && !names.keepsService;
      return { ...withCause, ...(isDown && { phrase: 'is down' }), part, subject: `${part} on ${owner}` };
    }
  }
}

export function titleText({ subject, phrase, cause, around }: Title): string {
  return around?.join(subject) ?? `${subject} ${phrase}${cause && `: ${cause}`}`;
}

/** Words a tie, such as `web-1 cannot reach database, but office-1 can`. */
function tieTitle(status: string, cause: ResultCause | undefined): Partial<Title> {
  // A tie also ends when all agents see the failure, so its end must not sound like a recovery.
  if (status !== 'warning') return { around: ['The agents no longer disagree about ', ''] };
  const tie = cause?.kind === 'tie' ? cause.ties[0] : undefined;
  const votes = tie?.votes ?? [];
  const agentsWith = (wanted: string) => votes.flatMap((vote) => (vote.status === wanted ? vote.node : []));
  const [critical, warning, passing] = [agentsWith('critical'), agentsWith('warning'), agentsWith('passing')];
  const [worse, better] = critical.length > 0 ? [critical, [...warning, ...passing]] : [warning, passing];
  const silent = votes.map(({ node }) => node).filter((node) => ![...worse, ...better].includes(node));
  const phrase = 'is failing for some agents';
  if (worse.length === 0 || better.length + silent.length === 0) return { phrase };
  const { meansDown } = factsOfCause(tie?.cause);
  const fault = meansDown ? 'cannot reach' : `${worse.length > 1 ? 'see' : 'sees'} a problem with`;
  const contrast = meansDown ? 'can' : `${better.length > 1 ? 'do' : 'does'} not`;
  const rest =
    better.length > 0 ? `but ${joinNames(better)} ${contrast}` : `with no result from ${joinNames(silent)}`;
  return { phrase, around: [`${joinNames(worse)} ${fault} `, `, ${rest}`] };
}

export function serviceFailure(cause: ResultCause | undefined): string {
  return cause?.kind === 'too-few-instances' ? 'has too few healthy instances' : 'is down';
}

export function jobFailure(cause: ResultCause | undefined): Pick<Title, 'phrase' | 'cause'> {
  if (cause?.kind === 'job-not-run') return { phrase: 'has not run', cause: '' };
  if (cause?.kind === 'job-not-finished') return { phrase: 'has not finished', cause: '' };
  if (cause?.kind !== 'job-failed') return { phrase: 'has a problem', cause: '' };
  return { phrase: 'has failed', cause: cause.exitCode === undefined ? '' : `exit code ${cause.exitCode}` };
}
