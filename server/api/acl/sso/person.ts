/** Turns the claims of a provider into the name and the rights of a person. */
import { normalizeEmail } from '../../../../proto/acl/sso.ts';
import type { AclAuthMethod } from '../../../../proto/schema/acl.ts';
import type { AclState } from '../../../state/fsm/acl/state.ts';
import { bind, type Claims, mapClaims } from '../binding-rules.ts';

/** How much of the list of groups is shown to a person without access. */
const groupsLengthMax = 3_000;

/** Adds the claims of the userinfo endpoint to those of the ID token. */
export function mergeClaims(idToken: Claims, userInfo: Claims): Claims {
  const filled = Object.entries(userInfo).filter(([, value]) => value !== null && value !== '');
  // The `email_verified` of the ID token says nothing about another address.
  const hasOtherEmail = Boolean(userInfo.email) && userInfo.email !== idToken.email;
  return { ...idToken, ...(hasOtherEmail && { email_verified: undefined }), ...Object.fromEntries(filled) };
}

/**
 * Returns the description and the rights for a person's token. If no rule matches, throws PERMISSION_DENIED
 * with the groups and the address that the provider has sent.
 */
export function bindPerson(acl: AclState, method: AclAuthMethod, claims: Claims, datacenter: string) {
  const email = typeof claims.email === 'string' ? claims.email : '';
  const doubt = emailDoubt(claims.email_verified, method.oidc?.trustsEmail === true);
  const trusted = { ...claims, email: email !== '' && doubt === '' ? normalizeEmail(email) : undefined };
  const name = nameOf(claims);
  const groups = (mapClaims(trusted, method.config).list.groups ?? []).join(', ');
  const shownGroups = groups.length > groupsLengthMax ? `${groups.slice(0, groupsLengthMax)} …` : groups;
  const refusal = [
    `No rule gives ${name} access. Send this message to your administrator.`,
    `Email: ${email === '' ? 'the provider sent none' : oneLine(email) + doubt}`,
    `Groups: ${shownGroups || `the provider sent none in the claim "${method.oidc?.groupsClaim}"`}`,
  ];
  return { description: name, ...bind(acl, method, trusted, datacenter, refusal.join('\n')) };
}

/** Names a person for the log. Only the subject is certain to be chosen by the provider. */
export function describeAccount(claims: Claims): string {
  const quoted = (claim: unknown) => JSON.stringify(oneLine(claim));
  return `${quoted(nameOf(claims))} (subject ${quoted(claims.sub)}, email ${quoted(claims.email)})`;
}

function nameOf({ name, preferred_username, email, sub }: Claims): string {
  return [name, preferred_username, email, sub].map(oneLine).find(Boolean) ?? '';
}

/** Returns why rules ignore the person's address, or '' if they use it. */
function emailDoubt(verified: unknown, trustsEmail: boolean): string {
  if (verified === true || verified === 'true') return '';
  if (/^(false|0)$/i.test(String(verified)))
    return ' (ignored, because the provider says that it is not verified)';
  return trustsEmail
    ? ''
    : ' (ignored, because the provider does not say that it is verified; see --trust-email)';
}

/** People can often choose their own name, which then appears in logs and notifications. */
function oneLine(claim: unknown): string {
  if (typeof claim !== 'string') return '';
  return claim
    .slice(0, 100)
    .replace(/[\p{Cc}\p{Cs}\p{Bidi_Control}\s]+/gu, ' ')
    .trim();
}
