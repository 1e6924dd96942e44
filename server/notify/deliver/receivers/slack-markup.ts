/**
 * Escapes text for Slack, and for the chats that accept its format but read Markdown. Slack would show a
 * backslash, and Mattermost finds a mention behind one. All of them leave inline code alone, so whatever would
 * become a mention or markup is sent as code. People can still read and copy it.
 */

/** A piece of code that every chat recognizes as such, or any other backtick. */
const backticks = /(?<![\\`])(`[^`\n@\\]+`)(?!`)|`/g;
/** `@name`, but not a mail address. Discord also finds `@here` within a word. */
const mention = /(?<![a-z\d])@\w|@(?:all|channel|everyone|here)\b/i;
/** `[text](URL)` and `[text]: URL` hide the address of a link. `[::1]:80` does not. */
const link = /\](?:\(|:(?!\d))/;
/** A word, or words between marks such as those of `*bold*`. */
const phrase =
  /[^\s`*_~|]{0,3}(?<![\p{L}\d])([*_~]{1,3}|\|\|)(?=[^\s*_~|`@])[^`\n@]{0,200}?(?<=[^\s])\1(?![\p{L}\d])[^\s`]*|[^\s`]+/gu;
const emphasis = /(?<![\p{L}\d])([*_~]|\|\|)(?=\S).{1,200}?(?<=\S)\1(?![\p{L}\d])/u;

export function escapedForSlack(text: string): string {
  // A single backtick would turn the code that follows inside out.
  const balanced = text.replace(backticks, (_, code?: string) => code ?? 'ˋ');
  const parts = balanced.split(/(`[^`]+`)/);
  return parts
    .map((part, at) => (at % 2 === 1 ? part : part.replace(phrase, asCodeIfActive)))
    .join('')
    .replace(/^#{1,6}(?= )/gm, '`$&`')
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;');
}

function asCodeIfActive(words: string): string {
  // The marks within a URL belong to its link.
  const isActive =
    mention.test(words) || link.test(words) || (!/^https?:/.test(words) && emphasis.test(words));
  return isActive ? `\`${words}\`` : words;
}
