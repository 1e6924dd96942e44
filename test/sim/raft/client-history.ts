/** Operations of all clients with their answers. Start and end are numbers of one counter. */
import type { Linearizability, Operation } from '../checkers/linearizable.ts';
import { checkRegister, type RegisterAction } from '../checkers/register.ts';

interface RecordedOperation {
  readonly key: string;
  action: RegisterAction;
  readonly invoked: number;
  returned: number | null;
}

export interface PendingOperation {
  readonly operation: RecordedOperation;
}

export class ClientHistory {
  readonly #recorded: RecordedOperation[] = [];
  #time = 0;
  #open = 0;

  get length(): number {
    return this.#recorded.length;
  }

  /** Number of operations without a result yet. */
  get open(): number {
    return this.#open;
  }

  invoke(key: string, action: RegisterAction): PendingOperation {
    this.#time += 1;
    this.#open += 1;
    const operation: RecordedOperation = { key, action, invoked: this.#time, returned: null };
    this.#recorded.push(operation);
    return { operation };
  }

  /** `value`: result of a read. */
  answered({ operation }: PendingOperation, value?: string | null): void {
    this.#time += 1;
    this.#open -= 1;
    operation.returned = this.#time;
    if (operation.action.kind === 'read') operation.action = { kind: 'read', value: value ?? null };
  }

  /** The operation failed and may have taken effect. */
  unknown(_ticket: PendingOperation): void {
    this.#open -= 1;
  }

  /** The operation failed and has not taken effect. */
  refused({ operation }: PendingOperation): void {
    this.#open -= 1;
    this.#recorded.splice(this.#recorded.indexOf(operation), 1);
  }

  /** Result for each key. */
  check(): Map<string, Linearizability> {
    const byKey = new Map<string, Operation<RegisterAction>[]>();
    for (const { key, action, invoked, returned } of this.#recorded) {
      const operations = byKey.get(key) ?? [];
      byKey.set(key, operations);
      operations.push({ action, invoked, returned });
    }
    return new Map([...byKey].map(([key, operations]) => [key, checkRegister(operations)]));
  }

  /** The history of one key as text. */
  describe(key: string): string[] {
    return this.#recorded
      .filter((operation) => operation.key === key)
      .map(({ action, invoked, returned }) => `${invoked}–${returned ?? '?'} ${action.kind} ${action.value}`);
  }
}
