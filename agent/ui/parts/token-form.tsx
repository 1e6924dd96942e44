/** Says who is logged in and what they may do, with the buttons to log in and out. */
import type { ComponentChildren } from 'preact';
import { deniesByDefault, isReadOnly, needsToken, token } from '../data/api.ts';
import { hasData } from '../data/live.ts';
import { mayEdit, mayInvite, mayOperate, maySilence, rights, userName } from '../data/rights.ts';
import { logOut } from '../data/sign-in.ts';
import { setQuery } from '../route.ts';

const lacksRights = () => hasData.value && !isReadOnly.value && rights.value !== null && !maySilence.value;

export function TokenForm() {
  if (token === '' && isReadOnly.value && !deniesByDefault.value && !needsToken.value) return null;
  return (
    <div class="actions account">
      {token !== '' && (
        <span class="quiet">
          Logged in{userName.value && ` as ${userName.value}`}
          {lacksRights() && !mayEdit.value && '; you may only look'}
        </span>
      )}
      <LoginButton label={token === '' ? 'Log in' : 'Use another token'} />
      {token !== '' && <LogoutButton />}
    </div>
  );
}

export function LogoutButton() {
  return (
    <button type="button" class="link" onClick={logOut}>
      Log out
    </button>
  );
}

function LoginButton({ label }: { label: string }) {
  return (
    <button type="button" class="link" onClick={() => setQuery('login', 'true')}>
      {label}
    </button>
  );
}

export function LoginToAcknowledge() {
  return token === '' && lacksRights() ? <LoginButton label="Log in to acknowledge" /> : null;
}

/** Explains why the page has no buttons, even for a token that may acknowledge. */
export function ReadOnlyNotice() {
  if (!isReadOnly.value) return null;
  return (
    <p class="quiet">
      <strong>This port is read-only.</strong> To acknowledge or silence a problem, open the page at its main
      address.
    </p>
  );
}

const roles = { 'an editor': mayEdit, 'an operator': mayOperate, 'an administrator': mayInvite };

/** A page that only some people can use. */
export function Restricted(props: { title: string; to: keyof typeof roles; children: ComponentChildren }) {
  const refusal = `Only ${props.to} can do this${isReadOnly.value ? ", at the page's main address" : ''}.`;
  return (
    <>
      <h1 tabIndex={-1}>{props.title}</h1>
      {roles[props.to].value ? props.children : rights.value && <p>{refusal}</p>}
    </>
  );
}
