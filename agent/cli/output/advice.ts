/** Advice to print after common errors. The HTTP API uses Consul's error messages, which do not say what to do. */

const advice: ReadonlyArray<readonly [RegExp, string]> = [
  [
    /anonymous token is used/,
    'Set a token with --token, --token-file or ROLLCALL_HTTP_TOKEN.\nOn an enrolled host, run the command as the user who enrolled it, usually with sudo.',
  ],
  [/^ACL not found/, 'The token is unknown or has expired. Use its SecretID, not its AccessorID.'],
  [
    /^No (cluster leader|known Consul servers)/,
    '`rollcall doctor` shows the cause. Without a leader, use `rollcall top`,\n`members`, `checks --local`, `events --local`, or --stale where it exists.',
  ],
];

/** Returns the advice for an error message, or '' if there is none. */
export function adviceFor(message: string): string {
  return advice.find(([pattern]) => pattern.test(message))?.[1] ?? '';
}
