/** The second click of a double click must not press what the first has moved under the pointer. */
const withinMs = 500;

let last: MouseEvent | undefined;
let guarded: MouseEvent | undefined;

/** Call it for a click that has an effect. */
export function ignoreSecondClick(): void {
  guarded = last;
}

function onClick(event: MouseEvent): void {
  // A click that a key has caused has no place.
  last = event.detail > 0 ? event : undefined;
  if (!last || !guarded || (event.detail < 2 && event.timeStamp - guarded.timeStamp > withinMs)) return;
  const withinPixels = (event as PointerEvent).pointerType === 'mouse' ? 8 : 40;
  if (Math.hypot(event.x - guarded.x, event.y - guarded.y) > withinPixels) return;
  event.preventDefault();
  event.stopPropagation();
}

addEventListener('click', onClick, { capture: true });
addEventListener('input', () => (guarded = undefined));
