/**
 * Describes a validation error or warning in a check or service definition. Each has two messages: rollcall's
 * own, and the one that Consul would return, which Consul's API clients print and match against. The
 * configuration loader adds the line and column.
 */

/** The location of a nested value: the keys and list indexes that lead to it from the root. */
export type Path = ReadonlyArray<string | number>;

export interface DefinitionProblem {
  /** Where the problem is, with the keys spelled as in the input. */
  readonly path: Path;
  /** Describes the problem in one sentence, without the path. */
  readonly message: string;
  /** The key that was probably meant. */
  readonly suggestion?: string;
  /** Response body of Consul for this error, or our own message if Consul has none. */
  readonly consul: string;
  /**
   * Makes a warning an error for whoever submits the definition: `validate`, `reload`, `apply` and the form. At a
   * start and in stored data the definition still runs, and is reported as a problem. Use it for every new
   * reason to refuse what was valid before, so that an upgrade stops no monitoring.
   */
  readonly isRefused?: boolean;
  /** Set on the refusal that `allow_silence` lifts. It is no problem of a stored check, which never has that key. */
  readonly isAboutSilence?: true;
}

export type ParsedDefinition<Definition> =
  | {
      readonly ok: true;
      readonly definition: Definition;
      /** Warnings about input that was accepted, but has no effect or can do harm. */
      readonly warnings: readonly DefinitionProblem[];
    }
  | { readonly ok: false; readonly errors: readonly DefinitionProblem[] };

/** Returns the name that Go's JSON error messages use for the type of a value. */
export function jsonTypeName(value: unknown): string {
  if (Array.isArray(value)) return 'array';
  return typeof value === 'boolean' ? 'bool' : typeof value;
}

/**
 * Creates a `DefinitionProblem`. Its message for the HTTP API is `more.consul` if given, and otherwise
 * `Invalid definition: KEY MESSAGE`.
 */
export function problem(
  path: Path,
  message: string,
  more: { consul?: string; suggestion?: string } = {},
): DefinitionProblem {
  const consul =
    more.consul ?? `Invalid definition: ${[path.join('.'), message].filter((part) => part !== '').join(' ')}`;
  return more.suggestion === undefined
    ? { path, message, consul }
    : { path, message, suggestion: more.suggestion, consul };
}
