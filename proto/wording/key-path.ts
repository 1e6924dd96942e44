/** Names a value inside of a configuration, for error messages. */

/** Path to a value: keys and list indexes. */
export type Path = ReadonlyArray<string | number>;

/** Formats a path as text, such as `services[0].check.interval`. */
export function formatPath(path: Path): string {
  let text = '';
  for (const step of path) {
    if (typeof step === 'number') text += `[${step}]`;
    else text += text === '' ? step : `.${step}`;
  }
  return text;
}
