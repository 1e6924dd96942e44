import svg from './mark.svg?raw';

/** Returns the mark of rollcall as a `data:` URL. With `dotColor`, it has a dot in its upper right corner. */
export function markUrl(dotColor?: string): string {
  const dot = dotColor
    ? `<circle cx="23" cy="9" r="8" fill="${dotColor}" stroke="#fff" stroke-width="2"/>`
    : '';
  return `data:image/svg+xml,${encodeURIComponent(svg.replace('</svg>', `${dot}</svg>`))}`;
}
