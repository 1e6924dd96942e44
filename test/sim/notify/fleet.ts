/**
 * The monitored nodes of the simulation: changes them through the servers, and knows what the receivers must
 * have got.
 */
import type { CommandBody } from '../../../server/state/fsm/command.ts';
import { setCheck, silenceNodes } from '../../server/notify/commands.ts';
import type { NotifiedProblems, Reason } from '../checkers/notified-problems.ts';

export const parent = 'switch';
/**
 * `app-*` depend on the switch, and `lab-*` are silenced at times. Few enough that a notification lists all
 * of them.
 */
export const nodes = [
  parent,
  ...['web', 'app', 'lab'].flatMap((name) => [1, 2, 3, 4].map((n) => `${name}-${n}`)),
];
const silenced = 'lab-*';

export interface AppliedState {
  /** Outputs by node. */
  readonly failing: Map<string, string>;
  isSilenced: boolean;
}

export class Fleet {
  readonly #checker: NotifiedProblems;
  readonly #write: (body: CommandBody, text: string) => Promise<void>;
  #state: AppliedState = { failing: new Map(), isSilenced: false };
  /** The problems that nothing can suppress, with the receivers that had not got the recovery before each. */
  #required: Array<{ output: string; stillKnownTo: readonly string[] }> = [];
  #count = 0;

  /** `write` resolves when the command is committed. */
  constructor(checker: NotifiedProblems, write: (body: CommandBody, text: string) => Promise<void>) {
    this.#checker = checker;
    this.#write = write;
  }

  save(): AppliedState {
    return structuredClone(this.#state);
  }

  /** To be called before a snapshot with this state is restored, when the receivers are up to date. */
  restore(saved: AppliedState): void {
    const { failing, isSilenced } = this.#state;
    for (const output of [...failing.values(), ...saved.failing.values()]) this.#checker.allow(output);
    for (const [node, output] of saved.failing)
      if (failing.get(node) !== output) this.#checker.reopen(output);
    this.#required = [];
    this.#state = { failing: new Map(saved.failing), isSilenced: isSilenced || saved.isSilenced };
  }

  toggle(node: string): Promise<void> {
    return this.#state.failing.has(node) ? this.recover(node) : this.fail(node);
  }

  async fail(node: string): Promise<void> {
    if (this.#state.failing.has(node)) return;
    this.#count += 1;
    const output = `failure ${this.#count}`;
    const reason = this.#reasonOf(node);
    if (reason !== null) this.#checker.forbid(output, reason);
    if (node.startsWith('web'))
      this.#required.push({ output, stillKnownTo: this.#checker.receiversOf(node) });
    this.#state.failing.set(node, output);
    await this.#set(node, 'critical', output);
  }

  async recover(node: string): Promise<void> {
    if (node === parent) this.#allow('dependent');
    this.#state.failing.delete(node);
    await this.#set(node, 'passing', 'ok');
  }

  async toggleSilence(): Promise<void> {
    this.#allow('silenced');
    this.#state.isSilenced = !this.#state.isSilenced;
    if (this.#state.isSilenced) await this.#write(silenceNodes(silenced), 'the silence begins');
    else await this.#write({ kind: 'silence.remove', id: silenced }, 'the silence ends');
  }

  /**
   * What the receiver has not got yet; '' if it is up to date. `getsEach`: it gets a `firing` for every
   * problem. It may have a warning about `downServer`.
   */
  difference(receiver: string, getsEach: boolean, downServer: string): string {
    const { failing } = this.#state;
    const known = this.#checker.nodes(receiver, false);
    const flapping = this.#checker.nodes(receiver, true);
    const recovered = known.find((node) => !failing.has(node) && node !== downServer);
    if (recovered !== undefined) return `${receiver} lacks the recovery of ${recovered}`;
    const unknown = [...failing.keys()].find(
      (node) => this.#reasonOf(node) === null && ![...known, ...flapping].includes(node),
    );
    if (unknown !== undefined) return `${receiver} lacks the failure of ${unknown}`;
    // A recovery that is over before the leader has seen it is not sent, so the earlier message still holds.
    const lost = this.#required.find(
      ({ output, stillKnownTo }) =>
        getsEach && !stillKnownTo.includes(receiver) && !this.#checker.wasNotified(receiver, output),
    );
    return lost === undefined ? '' : `${receiver} lacks ${lost.output}`;
  }

  #reasonOf(node: string): Reason | null {
    if (node.startsWith('lab') && this.#state.isSilenced) return 'silenced';
    return node.startsWith('app') && this.#state.failing.has(parent) ? 'dependent' : null;
  }

  /** Problems that have ended while they were suppressed stay forbidden. */
  #allow(reason: Reason): void {
    for (const [node, output] of this.#state.failing)
      if (this.#reasonOf(node) === reason) this.#checker.allow(output);
  }

  #set(node: string, status: string, output: string): Promise<void> {
    const meta: Record<string, string> = node.startsWith('app') ? { depends_on: parent } : {};
    return this.#write(setCheck(node, status, { output, meta }), `${node}: ${output}`);
  }
}
