/** A date with a time that is a parameter of the page's address. */
import { useLayoutEffect, useRef } from 'preact/hooks';
import { query, setQuery } from '../route.ts';
import { inputTime } from '../text/time.ts';

/** While a year is being typed, the browser reports the years 0002, 0020 and 0202. They count as no time. */
function timeIn({ value }: HTMLInputElement): string {
  return value.startsWith('0') ? '' : (new Date(value).toJSON() ?? '');
}

/** The address has the time in UTC, so that it means the same for a colleague in another time zone. */
export function TimeField({ name, label }: { name: string; label: string }) {
  const input = useRef<HTMLInputElement>(null);
  const time = query(name);
  // Setting the value after each key press would delete a date that is half typed.
  useLayoutEffect(() => {
    if (timeIn(input.current!) !== time) input.current!.value = Date.parse(time) ? inputTime(time) : '';
  }, [time]);
  return (
    <label>
      {label}{' '}
      <input
        ref={input}
        type="datetime-local"
        max="9999-12-31T23:59"
        onChange={(event) => setQuery(name, timeIn(event.currentTarget))}
      />
    </label>
  );
}
