/** Shows who is told of a host, a website, a device or a cron job, and changes that for the last three. */
import type { ApiDefinitionSummary } from '../../../proto/schema/api/definitions.ts';
import type { ReceiverChoice } from '../../../proto/schema/api/notify.ts';
import type { ApiApplyResult } from '../../api/http/applied/apply-schemas.ts';
import { request, withParams } from '../data/api.ts';
import { usePolled } from '../data/polled.ts';
import { status } from '../data/status.ts';
import { Fact } from '../parts/about.tsx';
import { nodeHref, serviceHref } from '../route.ts';
import { asSentence, type FieldProps, Switch } from './field.tsx';
import { list } from './forms.ts';

/** Returns undefined while loading, and null without an answer. */
export function useReceiverChoice(node: string): ReceiverChoice | null | undefined {
  const [choice, last] = usePolled<ReceiverChoice>(withParams('/v1/notify/receivers', { node }));
  return choice === undefined ? undefined : (last ?? null);
}

/** The facts that decide who is told of a node. */
export function WhoIsTold({ node }: { node: string }) {
  const choice = useReceiverChoice(node);
  if (!choice) return null;
  const { Receivers, DependsOn = [] } = choice;
  const told = Receivers.filter(({ Told, Routed }) => Told || Routed);
  const servers = status.value?.Servers ?? [];
  const names =
    servers.length === 1 && servers[0]!.Name === node
      ? 'only whoever watches its heartbeat, because it is the only server'
      : told.map(({ Name, Routed }) => Name + (Routed ? ' (by a route)' : '')).join(', ');
  return (
    <>
      {names ? (
        <Fact name="Notified when it fails">{names}</Fact>
      ) : (
        <span class="marked warn">Nobody is notified when it fails.</span>
      )}
      {DependsOn.length > 0 && (
        <Fact name="Depends on">
          {DependsOn.map(({ Node, Title, Service, Check }, at) => (
            <>
              {at > 0 && ', '}
              {Service ? <a href={serviceHref(Service)}>{Service}</a> : Check}
              {Node && (Service || Check) && ' on '}
              {Node && <a href={nodeHref(Node)}>{Title}</a>}
            </>
          ))}
        </Fact>
      )}
    </>
  );
}

/** `text` has the entries of `receivers`. A switch writes one only if it differs from the receiver's default. */
export function ReceiverSwitches({
  choice,
  field,
  text,
  mistake,
  onInput,
}: FieldProps & { choice: ReceiverChoice }) {
  const { Receivers } = choice;
  const entries = list(text);
  const others = (name: string) =>
    entries.filter((entry) =>
      Receivers.some(({ Name }) => Name !== name && [Name, `!${Name}`].includes(entry)),
    );
  return (
    <fieldset class="switches">
      <legend>{field.label}</legend>
      {Receivers.map(({ Name, Default, Routed }) => (
        <Switch
          key={Name}
          isOn={Default ? !entries.includes(`!${Name}`) : entries.includes(Name)}
          onChange={(isOn) =>
            onInput([...others(Name), ...(isOn === Default ? [] : [isOn ? Name : `!${Name}`])].join(', '))
          }
        >
          {Name}
          {Routed && <span class="quiet"> (a route notifies it anyway)</span>}
        </Switch>
      ))}
      <small class="quiet">
        {mistake && <strong class="bad">{asSentence(mistake)}</strong>}
        {Receivers.length === 0 && 'Nobody, because there is no receiver yet.'}
      </small>
    </fieldset>
  );
}

/** Shows texts of the servers, in which backticks enclose code. */
export function Sentences({ texts, class: className }: { texts: readonly string[]; class?: string }) {
  return texts.map((text) => (
    <p key={text} class={className}>
      {asSentence(text.replace(/[^.?]$/, '$&.'))
        .split('`')
        .map((part, at) => (at % 2 ? <code key={at}>{part}</code> : part))}
    </p>
  ));
}

/** Returns the question before a removal, with what a dry run says follows from it. */
export async function removalQuestion({ Kind, Name }: ApiDefinitionSummary, title: string, effect: string) {
  const path = withParams('/v1/apply', { kind: Kind, name: Name, 'dry-run': true });
  const { Warnings } = await request<ApiApplyResult>(path, { method: 'DELETE' });
  return {
    text: [<p key="effect">{effect}</p>, <Sentences key="more" texts={Warnings} />],
    yes: `Remove ${title}`,
  };
}
