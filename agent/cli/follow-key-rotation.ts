/** Prints the progress of a key rotation. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Rotation } from '../api/http/consul/keyring-schemas.ts';
import { stripControlChars } from './terminal.ts';

const pollMs = 250;

const steps: Readonly<Record<string, string>> = {
  install: 'Installing the new key on all members …',
  use: 'Changing the primary key on all members …',
  remove: 'Removing the old keys …',
};

/**
 * Prints each step, and each reason for a delay, once. Resolves when the rotation has ended or was
 * interrupted.
 */
export async function followRotation(
  read: () => Promise<Rotation>,
  print: (line: string) => Promise<void>,
  wait: (ms: number) => Promise<unknown> = sleep,
): Promise<Rotation> {
  let printedStep = '';
  let printedReason = '';
  for (;;) {
    const rotation = await read();
    const { State, Step, Reason } = rotation;
    if (State === 'running' && Step !== printedStep) {
      printedStep = Step;
      await print(steps[Step] ?? stripControlChars(Step));
    }
    if (State === 'running' && Reason !== '' && Reason !== printedReason)
      await print(`  ${stripControlChars(Reason)}`);
    printedReason = Reason;
    if (State === 'done') {
      await print(`All running members use ${stripControlChars(rotation.To)} and have no other key.`);
      if (Reason !== '') await print(stripControlChars(Reason));
    }
    if (State !== 'running') return rotation;
    await wait(pollMs);
  }
}
