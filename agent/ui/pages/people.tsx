/** The page on which an administrator gives colleagues their tokens, and takes them away. */
import { useState } from 'preact/hooks';
import { type GeneratedRole, rolePolicy } from '../../../proto/acl/roles.ts';
import { isReadOnly, request } from '../data/api.ts';
import { useSharedAddress } from '../data/notify-status.ts';
import { usePolled } from '../data/polled.ts';
import { mayInvite, rights } from '../data/rights.ts';
import { CopyBox } from '../edit/copy.tsx';
import { FieldInput } from '../edit/field.tsx';
import { ChangeButton } from '../parts/actions.tsx';
import { isLocalUrl } from '../text/addresses.ts';

interface Token {
  readonly AccessorID: string;
  readonly SecretID?: string;
  readonly Description: string;
  readonly Policies?: ReadonlyArray<{ Name: string }>;
  readonly Roles?: readonly unknown[];
}

const everyMs = 30_000;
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
    <>
      <h1 tabIndex={-1}>People</h1>
      {mayInvite.value ? (
        <PeopleList />
      ) : (
        rights.value && (
          <p>
            Only an administrator can add and remove people
            {isReadOnly.value && ", at the page's main address"}.
          </p>
        )
      )}
    </>
  );
}

function PeopleList() {
  const [tokens, reload] = usePolled<Token[]>('/v1/acl/tokens?personal', everyMs);
  const [own] = usePolled<Token>('/v1/acl/token/self', everyMs);
  const isLoaded = typeof tokens === 'object' && typeof own === 'object';
  const people = (isLoaded ? tokens : [])
    .filter(roleOf)
    .sort((a, b) => a.Description.localeCompare(b.Description));
  return (
    <>
      {/* A failed read must not close the form, which may show a new token. */}
      {!isLoaded && <p>{[tokens, own].find((each) => typeof each === 'string') ?? 'Loading …'}</p>}
      {isLoaded && people.length === 0 && <p class="quiet">Nobody has a token of their own yet.</p>}
      <ul class="checks people">
        {isLoaded &&
          people.map((each) => (
            <Person
              key={each.AccessorID}
              token={each}
              isOwn={each.AccessorID === own.AccessorID}
              reload={reload}
            />
          ))}
      </ul>
      <AddPerson taken={people.map(({ Description }) => Description.toLowerCase())} reload={reload} />
    </>
  );
}

function Person({ token, isOwn, reload }: { token: Token; isOwn: boolean; reload(): void }) {
  const [isAsking, setAsking] = useState(false);
  const name = token.Description;
  const remove = () => request(`/v1/acl/token/${token.AccessorID}`, { method: 'DELETE' }).then(reload);
  return (
    <li>
      <div class="actions notified">
        <span>
          <b>{name}</b> <span class="quiet">{roleOf(token)}</span>
        </span>
        {isOwn ? (
          <span class="quiet">You cannot remove your own login.</span>
        ) : (
          <button type="button" aria-expanded={isAsking} onClick={() => setAsking(!isAsking)}>
            Remove<span class="hidden-text"> {name}</span> …
          </button>
        )}
      </div>
      {isAsking && (
        <p class="banner bad">
          {name} will be logged out, and any script with this token stops working. Receivers that {name} has
          added still get messages with links that acknowledge, and the URLs of cron jobs stay valid.{' '}
          <ChangeButton change={remove} isAllowed>
            Remove {name}
          </ChangeButton>
        </p>
      )}
    </li>
  );
}

/** Rejects if the policy exists with other rules, because the person would get other rights than promised. */
async function ensurePolicy(role: GeneratedRole): Promise<void> {
  const body = rolePolicy(role);
  await request('/v1/acl/policy', { method: 'PUT', body }).catch(async (error: Error) => {
    if (!error.message.includes('already exists')) throw error;
    if ((await request<{ Rules: string }>(`/v1/acl/policy/name/${role}`)).Rules !== body.Rules)
      throw new Error(`the policy "${role}" exists with other rules than this role has`);
  });
}

function AddPerson({ taken, reload }: { taken: readonly string[]; reload(): void }) {
  const [name, setName] = useState('');
  const [role, setRole] = useState<Role>('on-call');
  const [mistake, setMistake] = useState('');
  const [isBusy, setBusy] = useState(false);
  const [added, setAdded] = useState<Token>();
  const address = useSharedAddress();
  const add = async () => {
    const body = { Description: name.trim(), Policies: [{ Name: role }] };
    if (body.Description === '') throw new Error('must not be empty');
    if (taken.includes(body.Description.toLowerCase())) throw new Error('somebody has this name already');
    if (role !== 'on-call') await ensurePolicy(role);
    setAdded(await request<Token>('/v1/acl/token', { method: 'PUT', body }));
    setName('');
    reload();
  };
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    setBusy(true);
    add()
      .then(
        () => setMistake(''),
        ({ message }: Error) => setMistake(message),
      )
      .finally(() => setBusy(false));
  };
  return (
    <section>
      <h2>Add a person</h2>
      <form class="definition" onSubmit={submit}>
        <FieldInput
          field={{ label: 'Name', keys: [], lengthMax: 100 }}
          text={name}
          mistake={mistake}
          onInput={setName}
        />
        <FieldInput
          field={{ label: 'Role', keys: [], choices, hint: hints[role] }}
          text={role}
          mistake=""
          onInput={(text) => setRole(text as Role)}
        />
        <p class="actions">
          <button type="submit" class="primary" disabled={isBusy}>
            Add
          </button>
        </p>
      </form>
      <div class={added && 'definition'} role="status">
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
