/** The page on which an administrator gives colleagues their tokens, and takes them away. */

import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { rolePolicy } from '../../../proto/acl/roles.ts';
import { ActionButton, ActionOutput, useAction } from '../action/action.tsx';
import { useForm } from '../action/form.tsx';
import { refusal } from '../action/mistakes.ts';
import { ask } from '../action/question.tsx';
import { ApiError, change, request } from '../data/api.ts';
import { useSharedAddress } from '../data/notify-status.ts';
import { usePolled } from '../data/polled.ts';
import { CopyBox } from '../edit/copy.tsx';
import { Options } from '../edit/field.tsx';
import { Restricted } from '../parts/token-form.tsx';
import { isLocalUrl } from '../text/addresses.ts';

interface Token {
  readonly AccessorID: string;
  readonly SecretID?: string;
  readonly Description: string;
  readonly Policies?: ReadonlyArray<{ Name: string }>;
  readonly Roles?: readonly unknown[];
  readonly AuthMethod?: string;
}

const tokensPath = '/v1/acl/tokens?personal';
const choices = { viewer: 'Viewer', 'on-call': 'On call', editor: 'Editor', operator: 'Operator' };
type Role = keyof typeof choices;
const hints: Record<Role, string> = {
  viewer: 'Can look, and change nothing.',
  'on-call': 'Can look, acknowledge and silence problems, and plan maintenance.',
  editor: 'Can do the work on call, and edit websites, devices, cron jobs and notices.',
  operator: 'Can edit, change receivers and the status page, and manage servers. Cannot add people.',
};
const titles = Object.entries({ ...choices, 'global-management': 'Administrator' });

/** Returns the highest role of a token, or '' for the token of a program, which has none. */
function roleOf({ Policies = [], Roles = [] }: Token): string {
  const title = titles.findLast(([policy]) => Policies.some(({ Name }) => Name === policy))?.[1] ?? '';
  return title && Policies.length + Roles.length > 1 ? `${title}, with further rights` : title;
}

export function People() {
  return (
    <Restricted title="People" to="an administrator">
      <PeopleList />
    </Restricted>
  );
}

function PeopleList() {
  const [tokens] = usePolled<Token[]>(tokensPath);
  const [own] = usePolled<Token>('/v1/acl/token/self');
  const people = typeof tokens === 'object' && typeof own === 'object' ? tokens.filter(roleOf) : undefined;
  people?.sort((a, b) => a.Description.localeCompare(b.Description));
  return (
    <>
      {/* A failed read must not close the form, which may show a new token. */}
      {!people && <p>{[tokens, own].find((each) => typeof each === 'string') ?? 'Loading …'}</p>}
      {people?.length === 0 && <p class="quiet">Nobody has a token of their own yet.</p>}
      <ul class="checks people">
        {people?.map((each) => (
          <Person key={each.AccessorID} token={each} isOwn={each.AccessorID === Object(own).AccessorID} />
        ))}
      </ul>
      <AddPerson people={people} />
    </>
  );
}

function Person({ token, isOwn }: { token: Token; isOwn: boolean }) {
  const [name, title, path] = [token.Description, roleOf(token), `/v1/acl/token/${token.AccessorID}`];
  const role = Object.entries(choices).find(([, each]) => each === title)?.[0];
  const action = useAction(title);
  const setRole = async (to: Role) => {
    await ask({
      text: `${name} keeps the token, with the role “${choices[to]}”. ${hints[to]}`,
      yes: 'Change the role',
    });
    await action.requireSeen();
    await ensurePolicy(to);
    await change(path, { body: { ...(await request<Token>(path)), Policies: [{ Name: to }] } });
  };
  const remove = async () => void (await change(path, { method: 'DELETE' }));
  const text = `${name} will be logged out, and any script with this token stops working. Receivers that ${name} has added still get messages with links that acknowledge, and the URLs of cron jobs stay valid.`;
  return (
    <li class="actions">
      <b>{name}</b>
      {role === undefined || isOwn || token.AuthMethod ? (
        <span class="quiet">{title}</span>
      ) : (
        <select
          aria-label={`Role of ${name}`}
          value={role}
          onChange={({ currentTarget: { value } }) => action.run(() => setRole(value as Role))}
        >
          <Options choices={choices} />
        </select>
      )}
      {isOwn ? (
        <span class="quiet">You cannot remove your own login.</span>
      ) : (
        <ActionButton work={remove} seen={title} of={name} question={() => ({ text, yes: `Remove ${name}` })}>
          Remove
        </ActionButton>
      )}
      <ActionOutput action={action} />
    </li>
  );
}

/** Rejects if the policy exists with other rules, because the person would get other rights than promised. */
async function ensurePolicy(role: Role): Promise<void> {
  if (role === 'on-call') return;
  const body = rolePolicy(role);
  await change('/v1/acl/policy', { body }).catch(async (error: Error) => {
    if (!(error instanceof ApiError && error.code === 'BAD_REQUEST')) throw error;
    // The request is invalid if the name is taken. Without such a policy, it was refused for another reason.
    const known = await request<{ Rules: string }>(`/v1/acl/policy/name/${role}`).catch(() =>
      Promise.reject(error),
    );
    if (known.Rules !== body.Rules)
      throw new Error(`the policy "${role}" exists with other rules than this role has`);
  });
}

function AddPerson({ people }: { people: readonly Token[] | undefined }) {
  const form = useForm({ textsOf: () => ({ Role: 'on-call' }) });
  const [created, setCreated] = useState<Token>();
  const added = people?.every(({ AccessorID }) => AccessorID !== created?.AccessorID) ? undefined : created;
  const box = useRef<HTMLDivElement>(null);
  // Below a long list, the token would appear outside of the window.
  useLayoutEffect(() => {
    if (added) box.current?.scrollIntoView({ block: 'nearest' });
  }, [added]);
  const address = useSharedAddress();
  const [name, role] = [form.text('Name'), form.text('Role') as Role];
  const add = async () => {
    const others = (await request<Token[]>(tokensPath)).filter(roleOf);
    if (others.some(({ Description }) => Description.toLowerCase() === name.toLowerCase()))
      throw refusal('somebody has this name already. For a new token, remove that person first.', 'Name');
    await ensurePolicy(role);
    setCreated(
      await change<Token>('/v1/acl/token', { body: { Description: name, Policies: [{ Name: role }] } }),
    );
    return form.reset;
  };
  const fields = [
    { label: 'Name', lengthMax: 100, isRequired: true },
    { label: 'Role', choices, hint: hints[role] },
  ];
  return (
    <section>
      <h2>Add a person</h2>
      {form.view(fields.map(form.input), 'Add', add)}
      <div class={added && 'definition'} role="status" ref={box}>
        {added && (
          <>
            <p>
              {added.Description} logs in with this token{!isLocalUrl(address) && ` at ${address}/ui`}. Send
              it over a safe channel. <b>It is shown only once.</b>
            </p>
            <CopyBox text={added.SecretID!} />
          </>
        )}
      </div>
    </section>
  );
}
