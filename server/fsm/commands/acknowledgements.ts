/** Stores who has acknowledged which failure, and the key that signs the links in notifications. */
import { ackKey } from '../../notify/suppression/acknowledgements.ts';
import type { Body, Change } from '../change.ts';
import type { ApplyResult } from '../outcome.ts';

/** With more, the oldest is forgotten and its failure may be notified again. */
export const acknowledgementsMax = 2_000;

export function applyAcknowledge(change: Change, body: Body<'notify.acknowledge'>): ApplyResult {
  const { acknowledgements, events } = change.state;
  const { incident, node, check, by } = body;
  const key = ackKey(body);
  const known = acknowledgements.get(key);
  // The command was repeated.
  if (known?.by === by && known.offset === events.last) return {};
  const row = change.catalog.check(node, check);
  change.emit({
    Kind: 'incident.acknowledged',
    Node: node,
    Service: row?.serviceId ?? '',
    ServiceName: row?.serviceName ?? '',
    Check: check,
    Output: `taken by ${by}`,
    Cause: 'operator',
    Evidence: { Incident: incident, By: by },
  });
  // The newest is the last one.
  acknowledgements.delete(key);
  acknowledgements.set(key, { incident, node, check, by, atMs: change.timeMs, offset: events.last });
  const [oldest] = acknowledgements.keys();
  if (acknowledgements.size > acknowledgementsMax) acknowledgements.delete(oldest!);
  return {};
}

/** The first key stays, so that links in old messages remain valid. */
export function applyLinkKey({ state }: Change, { key }: Body<'notify.linkKey'>): ApplyResult {
  if (state.linkKey === '') state.linkKey = key;
  return {};
}
