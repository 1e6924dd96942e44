/**
 * Says in one sentence why a node was declared failed. The sentence is the `Output` of the event and the text
 * of the notification.
 */

import { isRecord } from '../encoding/type-guards.ts';
import type { FailureEvidence } from '../schema/failure.ts';
import { joinNames } from './join-names.ts';

/**
 * The evidence of a failure about which nothing is known. Sources that know only a little add their keys to a
 * copy.
 */
export const noEvidence: FailureEvidence = {
  Reason: 'unknown',
  Detail: '',
  Address: '',
  DeclaredBy: '',
  Witnesses: [],
  Gossip: null,
};

/**
 * Tells the evidence of a failure from the `Evidence` of other events. It does not validate: the servers have
 * done that.
 */
export function isFailureEvidence(evidence: unknown): evidence is FailureEvidence {
  return isRecord(evidence) && Object.keys(noEvidence).every((key) => key in evidence);
}

/** For example: `web-3 got no answer from 10.0.0.5:8301, and neither did web-2.` */
export function failureSentence(evidence: FailureEvidence): string {
  if (evidence.Site !== undefined) return remoteSentence(evidence);
  const { Reason, Detail, Address, DeclaredBy, Witnesses } = evidence;
  const witnesses = joinNames(Witnesses);
  switch (Reason) {
    case 'refused':
      return `The agent has stopped: ${Address} refuses connections (seen by ${DeclaredBy || witnesses}).`;
    case 'timeout': {
      if (DeclaredBy === '') return `${witnesses} got no answer from ${Address}.`;
      if (Address === '') return `The agent did not refute a suspicion in time (seen by ${DeclaredBy}).`;
      const isOnlyOther = evidence.Gossip !== null && evidence.Gossip.Members <= 2;
      const unconfirmed = isOnlyOther ? '' : '; no other agent confirmed it';
      const others = witnesses === '' ? unconfirmed : `, and neither did ${witnesses}`;
      return `${DeclaredBy} got no answer from ${Address}${others}.`;
    }
    case 'error':
      return `The agent has exited with an error: ${Detail}`;
    case 'replaced':
      return `Another agent, with the node id ${Detail}, has taken the name of this node.`;
    case 'unknown':
      return 'The agent did not run, or could not be reached.';
  }
}

/** Rewords the sentence about a silent host for a message or a card. Who has asked is left to `rollcall why`. */
export function plainFailure(node: string, sentence: string): string {
  const silence = /^(Before: )?(?:.* got no answer from |The agent did not refute ).*/;
  return sentence.replace(
    silence,
    (_, before = '') => `${before}${node} ${before ? 'did' : 'does'} not answer.`,
  );
}

/** Says why a remote host or a site is not to blame for its failure. */
export const serversLinkSentence =
  'The servers had lost all remote agents at once, so the fault was probably at their end.';

/**
 * For example: `No server hears the remote agent. s1 last heard it at 2027-03-01T10:00:00Z. 11 other hosts of
 * site lisbon answered when this host was declared failed.` A problem shows this text until the host returns,
 * so the text does not say how other hosts are now.
 */
function remoteSentence({
  LastContact,
  Server,
  Site,
  ReachedInSite,
  AllRemoteLost,
}: FailureEvidence): string {
  const contact = LastContact ? ` ${Server} last heard it at ${LastContact.replace(/\.\d+Z$/, 'Z')}.` : '';
  if (ReachedInSite === undefined) return `No server hears site ${Site}.${contact}`;
  const lostContact = `No server hears the remote agent.${contact}`;
  if (AllRemoteLost) return `${lostContact} ${serversLinkSentence}`;
  if (Site === '') return lostContact;
  const others = `${ReachedInSite || 'No'} other ${ReachedInSite > 1 ? 'hosts' : 'host'}`;
  return `${lostContact} ${others} of site ${Site} answered when this host was declared failed.`;
}
