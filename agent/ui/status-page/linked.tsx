import { splitAtAddresses } from '../text/addresses.ts';

/** A plain text in which addresses are links. */
export function Linked({ text: whole }: { text: string }) {
  return splitAtAddresses(whole).map(({ text, href }, at) =>
    href ? (
      <a key={at} href={href} rel="noreferrer">
        {text}
      </a>
    ) : (
      text
    ),
  );
}
