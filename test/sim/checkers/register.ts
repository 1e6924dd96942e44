/** The sequential object of the simulated clients: a value that is written and read. */
import { checkHistory, type Linearizability, type Model, type Operation } from './linearizable.ts';

/** A read returns `null` before the first write. */
export type RegisterAction =
  | { readonly kind: 'write'; readonly value: string }
  | { readonly kind: 'read'; readonly value: string | null };

export const register: Model<string | null, RegisterAction> = {
  initial: null,
  step(state, action) {
    if (action.kind === 'write') return action.value;
    return action.value === state ? state : undefined;
  },
  isRead: ({ kind }) => kind === 'read',
  keyOf: (state) => (state === null ? '-' : `=${state}`),
};

/**
 * Removes operations that cannot change the result, since the search would try each of them at every
 * position: reads without an answer; writes without an answer whose value no read returned; and writes whose
 * value no read returned and during which another write started and ended, because they can always be ordered
 * right before that one.
 */
export function checkRegister(history: readonly Operation<RegisterAction>[]): Linearizability {
  const seen = new Set(
    history.flatMap(({ action, returned }) =>
      action.kind === 'read' && returned !== null ? [action.value] : [],
    ),
  );
  const writes = history.filter(({ action, returned }) => action.kind === 'write' && returned !== null);
  const isOverwritten = ({ invoked, returned }: Operation<RegisterAction>) =>
    writes.some((other) => other.invoked > invoked && other.returned! < returned!);
  const relevant = history.filter((operation) => {
    const { action, returned } = operation;
    if (action.kind === 'read') return returned !== null;
    return seen.has(action.value) || (returned !== null && !isOverwritten(operation));
  });
  return checkHistory(relevant, register);
}
