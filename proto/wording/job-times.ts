/**
 * Applies `format` to the UTC times in the first line of a cron job's output, which the servers write. Other
 * text may come first, as in `backup: The job …`. Any other output is returned as it is.
 */
export function formatJobTimes(output: string, format: (time: string) => string): string {
  return output.replace(/^.*?\bThe (?:job|run) .*/, (line) =>
    line.replaceAll(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ/g, (time) =>
      Number.isNaN(Date.parse(time)) ? time : format(time),
    ),
  );
}
