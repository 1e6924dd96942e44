/** The logo of the status page, which is written as a `data:` URL. The web page uses this file too. */

export const logoBytesMax = 32 * 1024;
export const logoRule = `must be a PNG, JPEG or WebP image of at most ${logoBytesMax / 1024} KiB`;

const dataUrl = /^data:[\w/+.-]{0,64};base64,((?:[A-Za-z\d+/]{4})*(?:[A-Za-z\d+/]{2}[A-Za-z\d+/=]=)?)$/;

/**
 * Returns the media type and the bytes in base64, or null if `url` breaks `logoRule`. Only the content decides
 * the type, so that an SVG, which can contain scripts, is never served.
 */
export function readLogo(url: string): { type: string; base64: string } | null {
  const base64 = url.length > 2 * logoBytesMax ? undefined : dataUrl.exec(url)?.[1];
  if (base64 === undefined) return null;
  const bytes = atob(base64);
  if (bytes.length > logoBytesMax) return null;
  if (bytes.startsWith('\x89PNG\r\n\x1a\n')) return { type: 'image/png', base64 };
  if (bytes.startsWith('\xff\xd8\xff')) return { type: 'image/jpeg', base64 };
  return bytes.startsWith('RIFF') && bytes.startsWith('WEBP', 8) ? { type: 'image/webp', base64 } : null;
}
