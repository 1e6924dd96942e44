/**
 * Checks whether a history is linearizable (Herlihy and Wing 1990): whether there is an order of all
 * operations that explains every answer, in which an operation that ended before another one started comes
 * first. The search is Wing and Gong's, with Lowe's cache of configurations. An operation without an answer
 * may take effect at any later time, or never.
 */

/**
 * `invoked` and `returned` are numbers of one counter, so all are different. `returned` is null when no
 * answer came.
 */
export interface Operation<Action> {
  readonly action: Action;
  readonly invoked: number;
  readonly returned: number | null;
}

/**
 * A sequential object. `step` returns the next state, or undefined when this answer is impossible in this
 * state.
 */
export interface Model<State, Action> {
  readonly initial: State;
  step(state: State, action: Action): State | undefined;
  /** Whether the action changes no state. */
  isRead(action: Action): boolean;
  /** Equal states have equal keys. */
  keyOf(state: State): string;
}

export type Linearizability = 'linearizable' | 'not linearizable' | 'undecided';

/** After this number of steps the search returns `undecided`. */
const stepsMax = 500_000;

/**
 * A call or a return, in the order of time. It is removed from the list while its operation is part of the
 * tried order.
 */
interface HistoryPoint {
  readonly operation: number;
  readonly isReturn: boolean;
  previous: HistoryPoint | null;
  next: HistoryPoint | null;
}

export function checkHistory<State, Action>(
  history: readonly Operation<Action>[],
  model: Model<State, Action>,
): Linearizability {
  const { head, returns } = pointsOf(history);
  const returnOf = new Map<number, HistoryPoint>();
  for (let point = head.next; point !== null; point = point.next) {
    if (point.isReturn) returnOf.set(point.operation, point);
  }
  const bits = new Uint32Array(Math.ceil(history.length / 32));
  const tried = new Set<string>();
  const path: { readonly call: HistoryPoint; readonly before: State }[] = [];
  let state = model.initial;
  let open = returns;
  let point = head.next;
  for (let steps = 0; open > 0; steps++) {
    if (steps > stepsMax) return 'undecided';
    // The end of the list, or a return whose operation is not part of the order yet: go back one step.
    if (point === null || point.isReturn) {
      const last = path.pop();
      if (last === undefined) return 'not linearizable';
      const { operation } = last.call;
      state = last.before;
      bits[operation >> 5]! ^= 1 << (operation & 31);
      const end = returnOf.get(operation);
      if (end !== undefined) {
        unlift(end);
        open++;
      }
      unlift(last.call);
      // A read that is possible now may always come first. If no order follows it, there is none with the
      // read at a later place.
      point = model.isRead(history[operation]!.action) ? null : last.call.next;
      continue;
    }
    const { operation } = point;
    const next = model.step(state, history[operation]!.action);
    if (next !== undefined) {
      bits[operation >> 5]! ^= 1 << (operation & 31);
      const configuration = `${bits.join()} ${model.keyOf(next)}`;
      if (!tried.has(configuration)) {
        tried.add(configuration);
        path.push({ call: point, before: state });
        state = next;
        lift(point);
        const end = returnOf.get(operation);
        if (end !== undefined) {
          lift(end);
          open--;
        }
        point = head.next;
        continue;
      }
      bits[operation >> 5]! ^= 1 << (operation & 31);
    }
    point = point.next;
  }
  return 'linearizable';
}

function pointsOf<Action>(history: readonly Operation<Action>[]): { head: HistoryPoint; returns: number } {
  const points: { at: number; operation: number; isReturn: boolean }[] = [];
  for (const [operation, { invoked, returned }] of history.entries()) {
    points.push({ at: invoked, operation, isReturn: false });
    if (returned !== null) points.push({ at: returned, operation, isReturn: true });
  }
  points.sort((a, b) => a.at - b.at);
  const head: HistoryPoint = { operation: -1, isReturn: false, previous: null, next: null };
  let last = head;
  let returns = 0;
  for (const { operation, isReturn } of points) {
    const point: HistoryPoint = { operation, isReturn, previous: last, next: null };
    last.next = point;
    last = point;
    if (isReturn) returns++;
  }
  return { head, returns };
}

function lift(point: HistoryPoint): void {
  point.previous!.next = point.next;
  if (point.next !== null) point.next.previous = point.previous;
}

/** Reverts `lift`, in reverse order. */
function unlift(point: HistoryPoint): void {
  point.previous!.next = point;
  if (point.next !== null) point.next.previous = point;
}
