/** Removes secrets from text. */

/** `http://user:***@host/`, as in Go. */
export function hideUrlPasswords(text: string): string {
  return text.replaceAll(/(:\/\/[^\s/?#:@]*:)[^\s/?#]*@/g, '$1***@');
}
