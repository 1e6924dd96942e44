/** Names acknowledgements in the same words in events, messages, commands and the web page. */
import { joinNames } from './join-names.ts';

export interface ShownAcknowledgement {
  readonly By: string;
  readonly Comment?: string;
  /** Set if the acknowledgement stops only the routes that name this receiver. */
  readonly Receiver?: string;
}

export function personText(by: string, receiver: string | undefined): string {
  return receiver === undefined ? by : `${by} (only for ${receiver})`;
}

/** Returns what follows "acknowledged by", such as `Ann: rolling back`. */
export function acknowledgementText({ By, Receiver, Comment }: ShownAcknowledgement): string {
  return personText(By, Receiver) + (Comment ? `: ${Comment}` : '');
}

/** Returns what a release ends, such as `the acknowledgements by Ann, Bob`. */
export function endedText(all: readonly ShownAcknowledgement[]): string {
  const people = [...new Set(all.map(({ By, Receiver }) => personText(By, Receiver)))];
  return `the ${people.length === 1 ? 'acknowledgement' : 'acknowledgements'} by ${joinNames(people)}`;
}
