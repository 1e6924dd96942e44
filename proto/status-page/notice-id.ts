import { createHash } from 'node:crypto';

/** Returns the id of a notice in a file. The notice keeps it when `apply --for-page` gives it to the web page. */
export function fileNoticeId({ start, title }: { readonly start: string; readonly title: string }): string {
  return createHash('sha256').update(`${start} ${title}`).digest('hex').slice(0, 32);
}
