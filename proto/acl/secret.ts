import { hash } from 'node:crypto';

/**
 * Servers store only this hash of a token's secret (SHA-256, hexadecimal). Secrets are random, so a salt
 * would add nothing.
 */
export function hashSecret(secret: string): string {
  return hash('sha256', secret);
}
