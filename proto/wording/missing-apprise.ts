/** Says how to get the program of an `apprise` receiver. `env` is the environment of the server. */
export function missingAppriseText(env: Readonly<Record<string, string | undefined>>): string {
  const advice = env.ROLLCALL_IMAGE
    ? 'build an image from this one with `apt-get update && apt-get install --yes apprise`'
    : '`sudo apt-get install apprise` or `sudo dnf install apprise` installs it';
  return `the program apprise is not installed (${advice})`;
}
