/**
 * Says whether a receiver knows of a problem. An alert names the notification that reports it, and the receipt of
 * its incident says which notifications the receiver has accepted or rejected, and where. An alert counts as sent
 * only after the receiver has accepted it, whatever happens to the queue.
 */

import * as z from 'zod';
import { count } from '../table.ts';
import { list, number, text } from './fields.ts';

export const receipt = z.object({
  /** The number of the newest notification of the incident that the receiver has accepted; 0 if none. */
  acceptedNumber: count,
  /** The number of the newest one that was given up and is kept; 0 if none. Only `noteRejections` sets it. */
  rejectedNumber: count,
  /** The places at which the failures of the incident were last accepted. See `placesOf`. */
  places: list(text),
});
export type Receipt = Readonly<z.infer<typeof receipt>>;

export const noReceipt: Receipt = { acceptedNumber: 0, rejectedNumber: 0, places: [] };

export const receiverRecord = z.object({
  /** How many notifications the receiver has accepted, and how many were given up. */
  delivered: number,
  failed: number,
  /** See `destinationOf`. It is '' for a receiver of which the servers know only incidents from a backup. */
  destination: text,
  /** Where the receiver's notifications go now. See `placesOf`. */
  places: list(text).optional(),
  /** Set while the rules of the leader lack a receiver that other servers may still have. */
  isRemoved: z.boolean().optional(),
  /** When the receiver last got another destination, or was removed. */
  changedClusterMs: number.optional(),
  /** See `noteOfDefaults`. */
  getsDefaults: z.boolean().optional(),
});
export type ReceiverRecord = Readonly<z.infer<typeof receiverRecord>>;

/** `elsewhere` means that the alert was accepted, but the receiver has got another destination since then. */
export type DeliveryState = 'accepted' | 'waiting' | 'rejected' | 'elsewhere';

/** Returns what has become of the notification about one alert of an incident. */
export function deliveryOf(
  { receipt = noReceipt }: { readonly receipt?: Receipt | undefined },
  { number = 0 }: { readonly number?: number | undefined },
  receiver: ReceiverRecord | undefined,
): DeliveryState {
  if (number > receipt.acceptedNumber) return number > receipt.rejectedNumber ? 'waiting' : 'rejected';
  return reachesAll(receipt.places, receiver) ? 'accepted' : 'elsewhere';
}

/**
 * Whether a notification to `places` has reached every place that the receiver has now. A receipt can also name
 * the whole destination. If either side is unknown, nothing is taken to have changed.
 */
export function reachesAll(places: readonly string[], receiver: ReceiverRecord | undefined): boolean {
  if (places.length === 0 || receiver === undefined || places.includes(receiver.destination)) return true;
  return receiver.places?.every((place) => places.includes(place)) ?? true;
}

/** Whether the receiver still has one of these places, as a mail does of which only one recipient was corrected. */
export function reachesAny(places: readonly string[], receiver: ReceiverRecord | undefined): boolean {
  return places.some((place) => receiver?.places?.includes(place));
}

/** Whether the alert was accepted only at places that the receiver no longer has. */
export function isOnlyElsewhere(...[incident, told, receiver]: Parameters<typeof deliveryOf>): boolean {
  return (
    deliveryOf(incident, told, receiver) === 'elsewhere' && !reachesAny(incident.receipt!.places, receiver)
  );
}

/** Returns the receipt after a change. The acceptance of an older notification takes nothing back. */
export function changedReceipt(before: Receipt, change: ReceiptChange): Receipt {
  const { acceptedNumber = 0, places = before.places } = change;
  return { ...before, acceptedNumber: Math.max(acceptedNumber, before.acceptedNumber), places };
}

export const receiptChange = receipt.omit({ rejectedNumber: true }).partial();
export type ReceiptChange = Readonly<z.infer<typeof receiptChange>>;
