/** The lines below the title of a page that say what the thing is: its address, its notes and its labels. */
import type { ComponentChildren } from 'preact';
import { withParams } from '../data/api.ts';
import { href } from '../route.ts';
import { Linked } from '../status-page/linked.tsx';

/** An address is a link only if it is a whole `http` or `https` URL. */
export function Address({ text }: { text: string }) {
  if (!/^https?:\/\//i.test(text) || /\(hidden\)|\*\*\*/.test(text))
    return <span class="address">{text}</span>;
  return (
    <a class="address" href={text} target="_blank" rel="noreferrer">
      {text}
    </a>
  );
}

/** One entry of the line of facts, which has the class `about`. */
export function Fact({ name, children }: { name: string; children: ComponentChildren }) {
  return (
    <span>
      <span class="quiet">{name}:</span> {children}
    </span>
  );
}

export function Notes({ texts }: { texts: readonly string[] }) {
  return (
    <>
      {[...new Set(texts)].map(
        (text) =>
          text && (
            <p key={text} class="note">
              <Linked text={text} />
            </p>
          ),
      )}
    </>
  );
}

interface LabelsProps {
  /** The page of the list that each label filters. */
  readonly list: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly tags?: readonly string[];
}

export function Labels({ list, labels = {}, tags = [] }: LabelsProps) {
  const pairs = Object.entries(labels).filter(([, value]) => value !== '');
  if (pairs.length + tags.length === 0) return null;
  return (
    <p class="labels">
      {pairs.map(([key, value]) => (
        <a key={key} href={withParams(href(list), { label: `${key}=${value}` })}>
          <span class="quiet">{key}</span> {value}
        </a>
      ))}
      {tags.map((tag) => (
        <a key={`tag ${tag}`} href={withParams(href(list), { tag })}>
          {tag}
        </a>
      ))}
    </p>
  );
}
