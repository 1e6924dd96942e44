interface Output<Cause> {
  readonly output: string;
  readonly resultCause?: Cause | undefined;
}

/** Returns a copy of `row` with another output. The old cause goes too, because it belongs to the old output. */
export function withOutput<Row extends Output<unknown>>(
  row: Row,
  { output, resultCause }: Output<Row['resultCause']>,
): Row {
  if (resultCause !== undefined) return { ...row, output, resultCause };
  if (row.resultCause === undefined) return { ...row, output };
  const { resultCause: _, ...rest } = row;
  return { ...rest, output } as Row;
}
