/** Records how each program and site is checked, for the summary at the end of `rollcall discover`. */
import { joinNames } from '../../../proto/wording/join-names.ts';
import { portsOf, type Server } from './servers.ts';

const headings = {
  full: 'Checked',
  site: 'Checked through a site',
  port: 'Checked only for an open port',
  none: 'Not checked (the comments say why)',
};
const namesMax = 50;

interface Entry {
  readonly name: string;
  readonly coverage: keyof typeof headings;
  /** Id of a program's own check. */
  readonly check?: string | undefined;
  readonly isUnknown?: boolean;
}

export class Summary {
  readonly #entries = new Map<Server | string, Entry>();

  /** Adds to what is known about a program, or about a site or certificate with this name. */
  set(subject: Server | string, facts: Partial<Entry>): void {
    const name = typeof subject === 'string' ? subject : subject.name;
    this.#entries.set(subject, { name, coverage: 'full', ...this.#entries.get(subject), ...facts });
  }

  /** Records that the check of a site reaches the program at a port, and returns that program's own check. */
  reach(port: number | undefined): string | undefined {
    for (const [subject, { coverage, check }] of this.#entries)
      if (typeof subject !== 'string' && portsOf(subject).some((each) => each === port)) {
        if (coverage !== 'full') this.set(subject, { coverage: 'site' });
        return check;
      }
    return undefined;
  }

  lines(): string[] {
    const line = (heading: string, has: (entry: Entry) => boolean | undefined) => {
      const names = [...this.#entries.values()].filter(has).map(({ name }) => name);
      return names.length === 0 ? [] : [`${heading}: ${joinNames(names, namesMax)}`];
    };
    return [
      ...Object.entries(headings).flatMap(([key, text]) => line(text, ({ coverage }) => coverage === key)),
      ...line('Certificates of unknown programs are not watched', ({ isUnknown }) => isUnknown),
    ];
  }
}
