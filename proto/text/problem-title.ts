/**
 * Says in the user's words what has happened, such as `webshop is down: 502 Bad Gateway`. Notifications, the
 * web page and `rollcall problems` share these titles. Hosts and most of their checks have the sentence
 * of `problem-sentence.ts`.
 */
import { isAboutProblem } from '../schema/constants.ts';
import type { HealthEvent } from '../schema/event.ts';
import type { NodeKind } from '../schema/node-kind.ts';
import { causeLength, causeOf, outputText, readOutput } from './check-output.ts';
import { ownerOf, type ProblemNames, partOf, problemSubject, statusPhrase } from './problem-sentence.ts';
import { withoutEnd } from './shorten.ts';

/** What a title needs from the catalog. */
export interface NodeFacts {
  /** Default: `host`. */
  readonly nodeKind?: NodeKind;
  /** Whether this check alone says if its target works, so that the title need not name the check. */
  readonly isMainCheck?: boolean;
}

export interface Title {
  /** The host, target, cron job, site or service. */
  readonly owner: string;
  /** The name of the check, or '' if the title is about the owner as a whole. */
  readonly part: string;
  /** The owner with the part: `web-1: disk`, `shop on web-1` or `webshop (checkout)`. */
  readonly subject: string;
  /** The state, which begins with `is`, `has` or `was`. */
  readonly phrase: string;
  /** The short cause, or '' if the title has none. */
  readonly cause: string;
}

const causeLengthMax = 80;

/** `status` is the status of an open problem, or the status with which a problem has ended. */
export function titleOf(names: ProblemNames & NodeFacts, status: string, output: string): Title {
  const owner = ownerOf(names);
  const whole = { owner, part: '', subject: owner, phrase: statusPhrase(status), cause: '' };
  const isCritical = status === 'critical';
  if (names.node === '' && names.checkName === '') {
    return isCritical ? { ...whole, phrase: serviceFailure(output) } : whole;
  }
  const { cause, meansDown } = readOutput(output);
  // Advice, which follows in parentheses or after `no response`, is left to the text.
  const short = withoutEnd(cause.replace(/ \([^()]{25,}\)$|(?<=^no response): .*/, ''), causeLengthMax);
  const withCause = {
    ...whole,
    ...(isCritical && { phrase: meansDown ? 'is down' : 'has a problem' }),
    cause: isCritical || status === 'warning' ? short : '',
  };
  switch (names.nodeKind) {
    case 'site':
      return { ...whole, subject: `Site ${owner}`, ...(status === 'failed' && { phrase: 'is unreachable' }) };
    case 'job':
      return isCritical ? { ...whole, ...jobFailure(output) } : whole;
    case 'target': {
      const part = names.isMainCheck ? '' : names.checkName;
      return { ...withCause, ...(part !== '' && { part, subject: `${owner} (${part})` }) };
    }
    default: {
      const part = partOf(names);
      // The network check of a service says whether that service answers. A script may measure anything.
      return names.serviceName !== '' && causeLength(output) > 0
        ? { ...withCause, part, subject: `${part} on ${owner}` }
        : { ...whole, part, subject: problemSubject(names) };
    }
  }
}

export function titleText({ subject, phrase, cause }: Title): string {
  return `${subject} ${phrase}${cause && `: ${cause}`}`;
}

function serviceFailure(output: string): string {
  return /^.*: [1-9]\d* of \d/.test(output) ? 'has too few healthy instances' : 'is down';
}

/** Words the failure of a cron job from the first sentence of its output, which the leader has written. */
export function jobFailure(output: string): Pick<Title, 'phrase' | 'cause'> {
  if (output.startsWith('The job was due ')) return { phrase: 'has not run', cause: '' };
  if (/^The (?:job|run .*) started at /.test(output)) return { phrase: 'has not finished', cause: '' };
  const failed = /^The job failed(?: with (exit code \d+))?/.exec(output);
  return { phrase: failed === null ? 'has a problem' : 'has failed', cause: failed?.[1] ?? '' };
}

/** Returns the `Output` of an event as people read it. */
export function eventOutputText({
  Kind,
  Node,
  To,
  Output,
}: Pick<HealthEvent, 'Kind' | 'Node' | 'To' | 'Output'>): string {
  if (/^(?:check|service)\./.test(Kind)) return outputText(Output, To === 'critical' || To === 'warning');
  const end = isAboutProblem(Kind) ? Output.indexOf('. ') : -1;
  if (end === -1) return Output;
  const output = Output.slice(end + 2);
  const sentence = Output.slice(0, end)
    .replace(/: Cron job is critical$/, ` ${jobFailure(output).phrase}`)
    .replace(/: service is critical$/, (same) => (Node === '' ? ` ${serviceFailure(output)}` : same))
    .replace(/: Cron job /, ' ');
  return `${sentence}. ${causeOf(output)}`;
}
