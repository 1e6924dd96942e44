/** Whether a URL leads to the computer of whoever opens it, as the address of an SSH tunnel does. */
export function isLocalUrl(url: string): boolean {
  const host = URL.canParse(url) ? new URL(url).hostname : '';
  return /^((.+\.)?localhost\.?|127(\.\d+){3}|0\.0\.0\.0|\[::1?\])$/.test(host);
}

/** A URL ends before the punctuation of its sentence, and has only parentheses that come in pairs. */
const webAddress = /https?:\/\/(?:[^\s<>"“”()]|\([^\s<>"()]*\))+(?<![.,;:!?'’\]])/;
const mailAddress = /(?:mailto:)?\w[\w.+-]{0,63}@[a-z\d-]{1,63}(?:\.[a-z\d-]{1,63})+/;
const address = new RegExp(`(?<![\\p{L}\\d])(${webAddress.source}|${mailAddress.source})`, 'iu');

/** Splits a plain text at its web and e-mail addresses. No other scheme becomes a link. */
export function splitAtAddresses(text: string): Array<{ text: string; href?: string }> {
  return text.split(address).map((part, at) => ({
    text: part,
    ...(at % 2 === 1 && { href: /^(https?|mailto):/i.test(part) ? part : `mailto:${part}` }),
  }));
}
