/**
 * The advice for a host that other hosts cannot reach. Warnings, `rollcall members` and `rollcall doctor` all
 * give it.
 */
export const remoteAgentAdvice =
  'A host behind NAT should run a remote agent: create a token with `rollcall join-token create --role remote`, and run `rollcall enroll TOKEN` on the host; see docs/how-to/add-hosts-behind-nat.md.';
