/** Merges the equal answers of many hosts to one test, and limits their total size. */
import { reportedLengthMax } from '../../../../proto/schema/constants.ts';
import type { TestAnswer } from '../../../../proto/schema/rpc/applied.ts';

export type HostAnswer = Pick<TestAnswer, 'status' | 'output'>;

/** Beyond these limits, further outputs are left out. Every host is still counted with its status. */
const answersOfCheckMax = 20;
const outputCharsMax = 1_000_000;
const omittedText = '(output left out, because the hosts gave too many different ones)';
const namesMax = 100;

export class TestAnswers {
  readonly #isInMaintenance: (node: string) => boolean;
  #outputChars = 0;

  constructor(isInMaintenance: (node: string) => boolean) {
    this.#isInMaintenance = isInMaintenance;
  }

  /** Adds a host to the answers of one check. All passing hosts share an answer, whatever they have measured. */
  add(answers: TestAnswer[], node: string, { status, output }: HostAnswer): void {
    const inMaintenance = status !== 'passing' && this.#isInMaintenance(node);
    const find = (text: string) =>
      answers.find(
        (each) => each.status === status && each.inMaintenance === inMaintenance && each.output === text,
      );
    let text = status === 'passing' ? '' : output.slice(0, reportedLengthMax).trim();
    const isFull = answers.length >= answersOfCheckMax || this.#outputChars >= outputCharsMax;
    if (isFull && text !== '' && find(text) === undefined) text = omittedText;
    const equal = find(text);
    if (equal === undefined) {
      this.#outputChars += text.length;
      answers.push({ status, output: text, inMaintenance, count: 1, names: [node] });
    } else if (++equal.count <= namesMax) equal.names.push(node);
  }
}
