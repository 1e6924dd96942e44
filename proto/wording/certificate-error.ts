/** Node.js advises a flag of its own for an unknown CA, which users of rollcall cannot set. */
export function withoutNodeAdvice(message: string): string {
  return message.replace(/; if the root CA is installed locally, .*--use-system-ca/, '');
}
