import { withoutColours } from '../../../proto/wording/check-output.ts';
import { withLocalTimes } from '../text/time.ts';

/** The output of a check, as text with its line breaks. */
export function Output({ text, lines }: { text: string; lines?: number }) {
  const shown = withLocalTimes(withoutColours(text).trim(), Date.now());
  if (shown === '') return null;
  return <pre class={lines === undefined ? 'output' : 'output short'}>{shown}</pre>;
}
