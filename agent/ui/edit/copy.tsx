import { useLayoutEffect, useRef, useState } from 'preact/hooks';

/** Shows a text with a button that copies it. */
export function CopyBox({ text, copiesAtOnce = false }: { text: string; copiesAtOnce?: boolean }) {
  const box = useRef<HTMLPreElement>(null);
  const [outcome, setOutcome] = useState('');
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(text);
      setOutcome('Copied.');
    } catch {
      // Over plain HTTP, browsers have no clipboard API, but can still copy the selection.
      getSelection()?.selectAllChildren(box.current!);
      setOutcome(document.execCommand('copy') ? 'Copied.' : 'The text is selected. Copy it with Ctrl+C.');
    }
  };
  useLayoutEffect(() => setOutcome(''), [text]);
  useLayoutEffect(() => {
    if (copiesAtOnce) void copy();
  }, []);
  return (
    <div class="story">
      <pre class="output" ref={box}>
        {text}
      </pre>
      <div class="actions">
        <button type="button" onClick={copy}>
          Copy
        </button>
        <output>{outcome}</output>
        {text.includes('(hidden)') && <span>In this cluster, (hidden) keeps the stored secret.</span>}
      </div>
    </div>
  );
}
