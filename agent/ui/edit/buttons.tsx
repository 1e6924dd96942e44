import type { ComponentChildren } from 'preact';

interface Props {
  /** Of the button that submits the form. */
  readonly label: string;
  /** What is wrong with the form as a whole. */
  readonly mistake?: string;
  /** Further buttons and links. */
  readonly children?: ComponentChildren;
}

/** The last row of a form. */
export function FormButtons({ label, mistake, children }: Props) {
  return (
    <>
      {mistake && (
        <p class="banner bad" role="alert" tabIndex={-1}>
          {mistake}
        </p>
      )}
      <div class="actions" onClickCapture={ignoreSecondClick}>
        <button type="submit" class="primary">
          {label}
        </button>
        {children}
      </div>
    </>
  );
}

/** The second click of a double click must not confirm a conflict that the first has found. */
function ignoreSecondClick(event: MouseEvent): void {
  if (event.detail < 2 || !(event.target instanceof HTMLButtonElement)) return;
  event.preventDefault();
  event.stopPropagation();
}
