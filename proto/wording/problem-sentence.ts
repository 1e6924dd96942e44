/**
 * Says in one sentence what has failed and how, such as `blog: home is critical`. The sentence begins with
 * the host, target, cron job or service, because a reader looks for that name first. The sentence begins
 * the `Output` of events about problems.
 */
import type { ProblemSubject } from '../schema/rpc/problems.ts';

/** The names of the node, check or service that a problem is about. Names that do not apply are ''. */
export type ProblemNames = Pick<ProblemSubject, 'node' | 'serviceName' | 'checkName'>;

/**
 * Returns the sentence about one problem, without a full stop. `status` is the status of an open problem, or
 * the status with which a problem has ended. Examples: `blog: home is critical`,
 * `web-1: HTTP (shop) has a warning`, `web-1 has failed`, `shop: service has recovered`.
 */
export function problemSentence(names: ProblemNames, status: string): string {
  return `${problemSubject(names)} ${statusPhrase(status)}`;
}

/** Returns the sentence without its verb: `blog: home`, `web-1` or `shop: service`. */
function problemSubject(names: ProblemNames): string {
  return [ownerOf(names), partOf(names)].filter((text) => text !== '').join(': ');
}

/** Returns the name of the host, target, cron job or service that has the problem. */
export function ownerOf({ node, serviceName }: ProblemNames): string {
  return node || serviceName;
}

/**
 * Returns what fails there: the name of a check, `service` for a whole service, or '' if the node itself has
 * failed.
 */
export function partOf({ node, serviceName, checkName }: ProblemNames): string {
  if (checkName === '') return node === '' ? 'service' : '';
  return checkName.includes(serviceName) ? checkName : `${checkName} (${serviceName})`;
}

const phrases = new Map([
  ['warning', 'has a warning'],
  ['stale', 'has no new results'],
  ['failed', 'has failed'],
  ['passing', 'has recovered'],
  ['alive', 'has recovered'],
  ['cleared', 'has no warning any more'],
  ['left', 'was retired'],
  ['', 'was removed'],
]);

/**
 * Returns the end of the sentence, such as `is critical` or `has recovered`. The phrase begins with `is`,
 * `has` or `was`.
 */
export function statusPhrase(status: string): string {
  return phrases.get(status) ?? `is ${status}`;
}
