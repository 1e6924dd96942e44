export interface Violation {
  /** Name of the violated rule. */
  readonly rule: string;
  readonly text: string;
}

/** One fault often violates many rules; the first violations show the cause. */
const violationsMax = 10;

export class Violations {
  readonly list: Violation[] = [];
  readonly #onlyRule: string | undefined;

  /** With `onlyRule`, violations of other rules are ignored. */
  constructor(onlyRule?: string) {
    this.#onlyRule = onlyRule;
  }

  get none(): boolean {
    return this.list.length === 0;
  }

  add(rule: string, text: string): void {
    if (this.list.length < violationsMax && rule === (this.#onlyRule ?? rule)) this.list.push({ rule, text });
  }

  check(holds: boolean, rule: string, text: () => string): void {
    if (!holds) this.add(rule, text());
  }
}
