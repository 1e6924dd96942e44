/** A button that opens a list of links. */
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';

interface Props {
  readonly label: string;
  /** Whether one of the links leads to the page that is shown. */
  readonly isCurrent: boolean;
  readonly children: ComponentChildren;
}

/** The arrow keys move through the links. The menu closes with Escape, a choice, or a click or the focus elsewhere. */
export function Menu({ label, isCurrent, children }: Props) {
  const [isOpen, setOpen] = useState(false);
  const element = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const closeIfOutside = ({ target }: Event) => element.current!.contains(target as Node) || setOpen(false);
    const stop = new AbortController();
    for (const type of ['pointerdown', 'focusin', 'popstate'])
      addEventListener(type, type === 'popstate' ? () => setOpen(false) : closeIfOutside, stop);
    return () => stop.abort();
  }, []);
  const onKeyDown = (event: KeyboardEvent) => {
    const [button, ...links] = element.current!.querySelectorAll<HTMLElement>('button, a');
    const at = links.indexOf(event.target as HTMLElement);
    const targets: Record<string, HTMLElement | undefined> = {
      Escape: button,
      ArrowDown: links[at + 1] ?? links[0],
      ArrowUp: links[at - 1] ?? links.at(-1),
      Home: links[0],
      End: links.at(-1),
    };
    if (!(isOpen ? targets[event.key] : event.key === 'ArrowDown')) return;
    event.preventDefault();
    setOpen(event.key !== 'Escape');
    if (isOpen) targets[event.key]!.focus();
  };
  return (
    // biome-ignore lint/a11y/noStaticElementInteractions: It handles the keys and clicks of the controls inside it.
    <div class="menu" ref={element} onKeyDown={onKeyDown} onClick={() => setOpen(!isOpen)}>
      <button type="button" class={isCurrent ? 'current' : ''} aria-expanded={isOpen}>
        {label}
      </button>
      <div hidden={!isOpen}>{children}</div>
    </div>
  );
}
