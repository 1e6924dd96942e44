/** Collects errors and warnings of a configuration, each with its position and, if known, a suggestion. */
import { formatPath, formatPlace, type Path, type Place } from './sources/source-tree.ts';

export interface Problem {
  /** An error keeps the agent from starting. A warning does not. */
  readonly level: 'error' | 'warning';
  readonly at: Place;
  /** Path of the key (`services[0].port`); '' for the whole file. */
  readonly key: string;
  readonly message: string;
  /** The key that was probably meant, or ''. */
  readonly suggestion: string;
  /** Set by `Problems.refusal`. */
  readonly isRefused?: true;
}

export class Problems {
  readonly #found: Problem[] = [];
  readonly #isStarting: boolean;

  constructor({ isStarting = false } = {}) {
    this.#isStarting = isStarting;
  }

  /** Reports an error in a definition that can run, which is only a warning when an agent starts. */
  refusal(at: Place, path: Path, message: string): void {
    const level = this.#isStarting ? 'warning' : 'error';
    this.#found.push({ level, at, key: formatPath(path), message, suggestion: '', isRefused: true });
  }

  error(at: Place, path: Path, message: string, suggestion = ''): void {
    this.#found.push({ level: 'error', at, key: formatPath(path), message, suggestion });
  }

  warning(at: Place, path: Path, message: string): void {
    this.#found.push({ level: 'warning', at, key: formatPath(path), message, suggestion: '' });
  }

  /** Adds the id of its check to each refusal. */
  nameRefusals(checkAt: (at: Place) => string | undefined): void {
    for (const [index, found] of this.#found.entries()) {
      const id = found.isRefused && checkAt(found.at);
      if (id) this.#found[index] = { ...found, message: `${found.message} (check "${id}")` };
    }
  }

  addAll(other: Problems): void {
    for (const found of other.#found)
      this.#found.push(found.isRefused && this.#isStarting ? { ...found, level: 'warning' } : found);
  }

  get failed(): boolean {
    return this.#found.some((problem) => problem.level === 'error');
  }

  /**
   * Returns the problems ordered by file, line and column. A problem in a default or template is listed once,
   * even if it affects many definitions.
   */
  sorted(files: readonly string[]): readonly Problem[] {
    const rank = (place: Place) => {
      const found = files.indexOf(place.file);
      return found === -1 ? files.length : found;
    };
    return [...new Map(this.#found.toReversed().map((problem) => [identityOf(problem), problem])).values()]
      .toReversed()
      .toSorted((a, b) => rank(a.at) - rank(b.at) || a.at.line - b.at.line || a.at.column - b.at.column);
  }
}

function identityOf({ at, key, level, message }: Problem): string {
  // Errors without a line number, such as those about flags or defaults, can have the same position. Include
  // the configuration key to tell them apart.
  return JSON.stringify([at.line === 0 ? key : '', level, formatPlace(at), message]);
}

/**
 * Formats a problem as one line, such as `web.yaml:3:7: error: services[0].prot: is not a known key (did you
 * mean "port"?)`.
 */
export function formatProblem(problem: Problem): string {
  const key = problem.key === '' ? '' : `${problem.key}: `;
  const hint = problem.suggestion === '' ? '' : ` (did you mean "${problem.suggestion}"?)`;
  return `${formatPlace(problem.at)}: ${problem.level}: ${key}${problem.message}${hint}`;
}
