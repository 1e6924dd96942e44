/** All buttons and forms of the web page that do something. `web-page-actions.test.ts` tests each rule on each. */

/** Sends a request as the colleague Ben, and returns its JSON. */
// biome-ignore lint/suspicious/noExplicitAny: The list reads single fields of many different answers.
export type Api = (method: string, path: string, body?: unknown) => Promise<any>;
/** `id` is a name that only this test uses. */
type Step<Result = unknown> = (api: Api, id: string) => Promise<Result>;

export interface PageAction {
  readonly name: string;
  /** The file in `agent/ui` that has the button or the form. */
  readonly source: string;
  readonly role?: 'editor';
  readonly prepare?: Step;
  /** In this and all other texts, ID stands for the `id` of the test. */
  readonly path: string;
  /** The row of a list that has the button. */
  readonly row?: string;
  /** The button or summary that shows the form. */
  readonly opener?: string;
  /** By label. `true` chooses a switch. */
  readonly fields?: Readonly<Record<string, string | true>>;
  /** A field that must not be empty. */
  readonly required?: string;
  readonly button: string;
  /** Set if `button` is a list to choose from. */
  readonly option?: string;
  /** What the question names, and the button that confirms it. */
  readonly question?: readonly [names: string, yes: string];
  /** How often the action has had its effect. Without it, the page shows `result`. */
  readonly effects?: Step<number>;
  readonly result?: string;
  /** Set if a second press after lost answers could add a twin. */
  readonly adds?: true;
  /** A colleague's change that the page has not shown yet. */
  readonly meanwhile?: Step;
}

/** Only the agent reaches this address. `/secret` needs this login, and `/rejects` answers 400. */
const site = 'http://10.99.0.1:8080';
export const login = `Basic ${btoa('ada:w0rd')}`;

const count =
  (path: string, fits: (text: string, id: string) => boolean): Step<number> =>
  async (api, id) => {
    const answer = await api('GET', path.replaceAll('ID', id));
    const rows: unknown[] = answer.Rows ?? answer.Notices ?? [answer].flat();
    return rows.filter((row) => fits(JSON.stringify(row), id)).length;
  };
const having = (path: string, ...parts: string[]) =>
  count(path, (text, id) => parts.every((part) => text.includes(part.replaceAll('ID', id))));
/** `prepare` has made two, so that a second click could remove the neighbour. */
const gone =
  (path: string): Step<number> =>
  async (api, id) =>
    2 - (await having(path, 'ID')(api, id));
const twice =
  (step: Step): Step =>
  async (api, id) => [await step(api, `${id}-a`), await step(api, `${id}-b`)];
const both =
  (...steps: Step[]): Step =>
  async (api, id) => {
    for (const step of steps) await step(api, id);
  };
const ofFirst =
  (step: Step): Step =>
  (api, id) =>
    step(api, `${id}-a`);

const define =
  (Kind: string, keys: (id: string) => object): Step =>
  (api, id) =>
    api('POST', '/v1/definitions?by=Ben', { Kind, Definition: { name: id, ...keys(id) } });
const redefine =
  (Kind: string, keys: object): Step =>
  async (api, id) => {
    const { Revision, Definition } = await api(
      'GET',
      `/v1/definitions/${id}${Kind === 'receivers' ? '?kind=receivers' : ''}`,
    );
    await api('PUT', `/v1/definitions/${id}?by=Ben&cas=${Revision}`, {
      Kind,
      Definition: { ...Definition, ...keys },
    });
  };
const job = define('cron_jobs', (title) => ({ title, every: '1d' }));
const receiver = (path = '') =>
  define('receivers', () => ({ type: 'webhook', url: site + path, default: !path.startsWith('/counts') }));
const website = define('targets', (id) => ({
  title: id,
  checks: [{ id: 'home', http: `${site}/secret?${id}`, interval: '1h', header: { Authorization: [login] } }],
}));
const pause =
  (reason: string): Step =>
  (api, id) =>
    api('PUT', `/v1/definitions/pause/${id}?enable=true&by=Ben&reason=${reason}`);
const resume: Step = (api, id) => api('PUT', `/v1/definitions/pause/${id}?enable=false`);
const silence =
  (keys: object = {}): Step =>
  (api, id) =>
    api('PUT', `/v1/silences/${id}`, { Node: `${id}*`, For: '1h', By: 'Ben', Reason: id, ...keys });
const plan = (keys: object = {}) => silence({ Maintenance: true, Start: '2099-01-01T03:00:00Z', ...keys });
const notice: Step = (api, Title) => api('POST', '/v1/status/notices?by=Ben', { Title });
const updateNotice: Step = async (api, id) => {
  const { Notices } = await api('GET', '/v1/status/notices');
  const { ID, Revision } = Notices.find(({ Title }: { Title: string }) => Title === id);
  await api('PUT', `/v1/status/notices/${ID}?by=Ben&cas=${Revision}`, { Title: id, Text: 'by Ben' });
};
const setPage =
  (Values: (id: string) => object): Step =>
  (api, id) =>
    api('PUT', '/v1/status/settings', { Values: Values(id), Seen: {} });
const entries = (...ends: string[]) =>
  setPage((id) => ({
    groups: [{ name: 'Web', services: ends.map((end) => ({ service: `${id}-${end}` })) }],
  }));
const published = async (api: Api): Promise<Array<{ service?: string; node?: string }>> =>
  (await api('GET', '/v1/status/settings')).Values.groups?.[0].services ?? [];
const failure: Step = (api, Node) =>
  api('PUT', '/v1/catalog/register', {
    Node,
    Address: '192.0.2.1',
    Check: { CheckID: 'disk', Status: 'critical', Definition: { StartPeriodMs: 0 } },
  });
const ack =
  (By: string, action = 'ack'): Step =>
  (api, Node) =>
    api('PUT', `/v1/notify/${action}`, { Node, Check: 'disk', By });
const events =
  (kind: string): Step<number> =>
  async (api, id) =>
    (await api('GET', `/v1/events/search?kind=${kind}&node=${id}`)).Events.length;
const service: Step = (api, Name) =>
  api('PUT', '/v1/agent/service/register', {
    Name,
    Check: { CheckID: Name, TCP: '10.99.0.1:8080', Interval: '1h' },
  });
const maintain =
  (reason: string): Step =>
  async (api, id) => {
    await api('PUT', `/v1/agent/service/maintenance/${id}?enable=false`);
    await api('PUT', `/v1/agent/service/maintenance/${id}?enable=true&reason=${reason}`);
    await until(() => having(instances, reason)(api, id));
  };
const person: Step = (api, Description) =>
  api('PUT', '/v1/acl/token', { Description, Policies: [{ Name: 'on-call' }] });
const promote: Step = async (api, id) => {
  const all: Array<{ Description: string; AccessorID: string }> = await api('GET', tokens);
  const { AccessorID } = all.find(({ Description }) => Description === id)!;
  await api('PUT', `/v1/acl/token/${AccessorID}`, { Description: id, Policies: [{ Name: 'editor' }] });
};
const heartbeat =
  (URL: string): Step =>
  (api) =>
    api('PUT', '/v1/notify/heartbeat', { URL });
const zone =
  (name: string): Step =>
  (api) =>
    api('PUT', `/v1/notify/settings?timezone=${name}`);

async function until(count: () => Promise<number>): Promise<void> {
  while ((await count()) === 0) await new Promise((resolve) => setTimeout(resolve, 100));
}

const [silences, notices, status] = ['/v1/silences', '/v1/status/notices', '/v1/notify/status'];
const [nodes, tokens] = ['/v1/lists/nodes?q=ID', '/v1/acl/tokens'];
const [instances, receivers] = ['/v1/lists/instances?service=ID', '/v1/definitions?kind=receivers'];

export const actions: readonly PageAction[] = [
  {
    name: 'add a website with a secret',
    source: 'edit/form.tsx',
    role: 'editor',
    path: '/add/website',
    opener: 'More settings',
    fields: { URL: `${site}/secret?ID`, Title: 'ID', User: 'ada', Password: 'w0rd' },
    required: 'URL',
    button: 'Save',
    effects: having(nodes),
    adds: true,
  },
  {
    name: 'change a website with a secret',
    source: 'edit/form.tsx',
    role: 'editor',
    prepare: website,
    path: '/nodes/ID/edit',
    fields: { Title: 'ID new', 'Check every': '1s' },
    required: 'Check every',
    button: 'Save',
    effects: having(nodes, 'ID new', '"Status":"passing"'),
    meanwhile: redefine('targets', { title: 'By Ben' }),
  },
  {
    name: 'add a cron job',
    source: 'edit/form.tsx',
    path: '/add/cron-job',
    fields: { Title: 'ID', Schedule: '1d' },
    required: 'Title',
    button: 'Save',
    effects: having(nodes),
    adds: true,
  },
  {
    name: 'change a cron job',
    source: 'edit/form.tsx',
    prepare: job,
    path: '/nodes/ID/edit',
    fields: { Schedule: '0 3 * * *', 'Time zone': 'Asia/Tokyo' },
    required: 'Time zone',
    button: 'Save',
    effects: having('/v1/definitions/ID', 'Asia/Tokyo'),
    meanwhile: redefine('cron_jobs', { grace: '2h' }),
  },
  {
    name: 'remove a cron job',
    source: 'edit/definition.tsx',
    prepare: twice(job),
    path: '/nodes/ID-a/edit',
    button: 'Remove …',
    question: ['ID-a', 'Remove ID-a'],
    effects: gone(nodes),
    meanwhile: ofFirst(redefine('cron_jobs', { grace: '2h' })),
  },
  {
    name: 'show the URL of a cron job',
    source: 'parts/job.tsx',
    prepare: job,
    path: '/nodes/ID',
    button: 'Show the secret URL',
    result: '/v1/ping/',
  },
  {
    name: 'pause',
    source: 'maintenance/form.tsx',
    prepare: job,
    path: '/nodes/ID',
    opener: 'Maintenance …',
    fields: { 'Pause until I resume': true },
    button: 'Pause',
    effects: having(nodes, 'Paused by Ada'),
    meanwhile: pause('his'),
  },
  {
    name: 'resume',
    source: 'parts/maintenance.tsx',
    prepare: both(job, pause('old')),
    path: '/nodes/ID',
    button: 'Resume',
    effects: having(nodes, '"Maintenance":null'),
    meanwhile: both(resume, pause('new')),
  },
  {
    name: 'plan maintenance',
    source: 'maintenance/form.tsx',
    prepare: job,
    path: '/nodes/ID',
    opener: 'Maintenance …',
    fields: { 'Every week': true, Start: '2099-01-05T03:00', 'Time zone': 'Asia/Tokyo' },
    required: 'Time zone',
    button: 'Plan maintenance',
    effects: having(silences, '"ID"', '0 3 * * 1', 'Asia/Tokyo', '2099-01-04T18:00'),
    adds: true,
  },
  {
    name: 'move a plan of another zone',
    source: 'maintenance/form.tsx',
    prepare: plan({ Cron: '0 3 * * 1', Timezone: 'Asia/Tokyo' }),
    path: '/maintenance/ID',
    fields: { Start: '2099-01-06T04:00' },
    required: 'Start',
    button: 'Save',
    effects: having(silences, 'ID*', '0 4 * * 2', 'Asia/Tokyo'),
    meanwhile: (api, id) => api('DELETE', `/v1/silences/${id}`),
  },
  {
    name: 'move a plan that follows the cluster',
    source: 'maintenance/form.tsx',
    prepare: plan({ Cron: '0 3 * * 1' }),
    path: '/maintenance/ID',
    fields: { Start: '2099-01-06T04:00' },
    button: 'Save',
    effects: having(silences, 'ID*', '0 4 * * 2', '"InClusterZone":true'),
  },
  {
    name: 'cancel a plan',
    source: 'parts/maintenance.tsx',
    prepare: twice(plan()),
    path: '/maintenance',
    row: 'ID-a',
    button: 'Cancel the plan …',
    question: ['ID-a*', 'Cancel the plan'],
    effects: gone(silences),
    meanwhile: ofFirst(plan({ For: '2h' })),
  },
  {
    name: 'silence a service',
    source: 'parts/actions.tsx',
    prepare: service,
    path: '/services/ID',
    opener: 'Silence …',
    fields: { Reason: 'known' },
    required: 'Reason',
    button: 'Silence',
    effects: having(silences, '"Service":"ID"'),
    result: 'Silenced until',
    adds: true,
  },
  {
    name: 'end a silence of many nodes',
    source: 'parts/silence-note.tsx',
    prepare: both(twice(silence()), ofFirst(job)),
    path: '/nodes/ID-a',
    button: 'End the silence …',
    question: ['ID-a*', 'End the silence'],
    effects: gone(silences),
    meanwhile: ofFirst(silence({ For: '2h' })),
  },
  {
    name: 'start maintenance of an instance',
    source: 'parts/actions.tsx',
    prepare: service,
    path: '/services/ID',
    opener: 'Maintenance …',
    fields: { Reason: 'hers' },
    required: 'Reason',
    button: 'Start maintenance',
    effects: having(instances, 'hers'),
    meanwhile: maintain('Bens'),
  },
  {
    name: 'end maintenance of an instance',
    source: 'parts/actions.tsx',
    prepare: both(service, maintain('earlier')),
    path: '/services/ID',
    button: 'End maintenance',
    effects: having(instances, '"HasOwnMaintenance":false'),
    meanwhile: maintain('later'),
  },
  {
    name: 'run a check',
    source: 'parts/actions.tsx',
    prepare: both(service, (api, id) =>
      until(() => having(instances, '"Status":"passing","Since"')(api, id)),
    ),
    path: '/nodes/server-1/checks/ID',
    button: 'Run now',
    result: 'passing after',
  },
  {
    name: 'acknowledge with one tap',
    source: 'parts/acknowledge.tsx',
    prepare: failure,
    path: '/nodes/ID',
    button: 'Acknowledge',
    effects: events('incident.acknowledged'),
    meanwhile: ack('Ben'),
  },
  {
    name: 'acknowledge with a comment',
    source: 'parts/acknowledge.tsx',
    prepare: failure,
    path: '/nodes/ID',
    opener: 'Comment …',
    fields: { Comment: '<b>on it</b>' },
    button: 'Acknowledge',
    effects: events('incident.acknowledged'),
    result: 'Acknowledged by Ada: <b>on it</b>',
  },
  {
    name: "add a comment to a colleague's acknowledgement",
    source: 'parts/acknowledge.tsx',
    prepare: both(failure, ack('Cy')),
    path: '/nodes/ID',
    opener: 'Comment …',
    fields: { Comment: 'I have a spare one' },
    button: 'Save the comment',
    effects: having('/v1/lists/problems?node=ID', '{"By":"Cy"},{"By":"Ada","Comment":"I have a spare one"}'),
    result: 'Acknowledged by Ada: I have a spare one',
  },
  {
    name: 'release',
    source: 'parts/acknowledge.tsx',
    prepare: both(failure, ack('Cy')),
    path: '/nodes/ID',
    opener: 'Release …',
    button: 'Release',
    effects: events('incident.released'),
    result: 'That has ended the acknowledgement by Cy.',
    meanwhile: ack('Ben'),
  },
  {
    name: 'post a notice',
    source: 'notices/form.tsx',
    path: '/notices/new',
    fields: { Title: 'ID' },
    required: 'Title',
    button: 'Post',
    effects: having(notices, '"Title":"ID"'),
    adds: true,
  },
  {
    name: 'end a notice',
    source: 'pages/notices.tsx',
    prepare: twice(notice),
    path: '/notices',
    row: 'ID-a',
    button: 'End now …',
    question: ['ID-a', 'End the notice'],
    effects: count(notices, (text, id) => text.includes(id) && !text.includes('"End":""')),
    meanwhile: ofFirst(updateNotice),
  },
  {
    name: 'delete a notice',
    source: 'pages/notices.tsx',
    prepare: twice(notice),
    path: '/notices',
    row: 'ID-a',
    button: 'Delete …',
    question: ['ID-a', 'Delete the notice'],
    effects: gone(notices),
    meanwhile: ofFirst(updateNotice),
  },
  {
    name: 'change the status page',
    source: 'publishing/settings.tsx',
    path: '/notices/settings',
    fields: { Title: 'ID' },
    button: 'Save',
    effects: having('/v1/status/settings', '"title":"ID"'),
    meanwhile: setPage((id) => ({ title: `Ben ${id}` })),
  },
  {
    name: 'add an entry by its title',
    source: 'publishing/entries.tsx',
    prepare: both(
      setPage(() => ({ groups: null })),
      define('cron_jobs', (id) => ({ title: `Job ${id}`, every: '1d' })),
    ),
    path: '/notices/settings',
    fields: { Name: 'Job ID' },
    required: 'Name',
    button: 'Add the entry',
    effects: async (api) => (await published(api)).length,
    adds: true,
  },
  {
    name: 'move an entry up',
    source: 'publishing/entries.tsx',
    prepare: entries('a', 'b', 'c'),
    path: '/notices/settings',
    button: 'Move up ID-c',
    effects: async (api, id) => 2 - (await published(api)).findIndex(({ service }) => service === `${id}-c`),
    meanwhile: entries('b', 'a', 'c'),
  },
  {
    name: 'rename the group of an entry',
    source: 'publishing/rename.tsx',
    prepare: entries('a', 'b'),
    path: '/notices/settings',
    opener: 'Rename',
    fields: { Heading: 'New ID' },
    required: 'Heading',
    button: 'Save the name',
    effects: having('/v1/status/settings', 'New ID'),
    meanwhile: entries('b', 'a'),
  },
  {
    name: 'take an entry off',
    source: 'publishing/entries.tsx',
    prepare: entries('a', 'b'),
    path: '/notices/settings',
    button: 'Take off ID-a …',
    question: ['ID-a', 'Take it off'],
    effects: async (api) => 2 - (await published(api)).length,
    meanwhile: entries('b', 'a'),
  },
  {
    name: 'add a person',
    source: 'pages/people.tsx',
    path: '/people',
    fields: { Name: 'ID' },
    required: 'Name',
    button: 'Add',
    effects: having(tokens, '"Description":"ID"'),
    result: 'It is shown only once',
  },
  {
    name: 'change a role',
    source: 'pages/people.tsx',
    prepare: person,
    path: '/people',
    button: 'Role of ID',
    option: 'viewer',
    question: ['ID', 'Change the role'],
    effects: having(tokens, '"Description":"ID"', 'viewer'),
    meanwhile: promote,
  },
  {
    name: 'remove a person',
    source: 'pages/people.tsx',
    prepare: twice(person),
    path: '/people',
    button: 'Remove ID-a …',
    question: ['ID-a', 'Remove ID-a'],
    effects: gone(tokens),
    meanwhile: ofFirst(promote),
  },
  {
    name: 'set the time zone of messages',
    source: 'edit/message-settings.tsx',
    prepare: zone('UTC'),
    path: '/notifications',
    fields: { 'Time zone of messages': 'Asia/Tokyo' },
    button: 'Use these values',
    effects: having(status, 'Asia/Tokyo'),
    meanwhile: zone('Europe/Rome'),
  },
  {
    name: 'set the heartbeat',
    source: 'edit/heartbeat.tsx',
    prepare: heartbeat(''),
    path: '/notifications',
    fields: { 'Heartbeat URL': site },
    button: 'Save',
    result: 'The heartbeat is saved',
    meanwhile: heartbeat(`${site}/ben`),
  },
  {
    name: 'add a receiver',
    source: 'edit/form.tsx',
    prepare: ofFirst(receiver()),
    path: '/notifications/add',
    fields: { 'Webhook URL': site, Name: 'ID-b', 'Gets everything': 'true' },
    required: 'Webhook URL',
    button: 'Save',
    effects: having(receivers, 'ID-b'),
    adds: true,
  },
  {
    name: 'test a receiver',
    source: 'pages/receivers.tsx',
    prepare: (api, id) => receiver(`/counts/${id}`)(api, id),
    path: '/notifications',
    button: 'Test ID',
    effects: (api, id) => api('GET', `/counts/${id}`),
    result: 'was accepted',
  },
  {
    name: 'remove a receiver',
    source: 'pages/receivers.tsx',
    prepare: twice(receiver()),
    path: '/notifications',
    button: 'Remove ID-a …',
    question: ['ID-a', 'Remove ID-a'],
    effects: gone(receivers),
    meanwhile: ofFirst(redefine('receivers', { timeout: '5s' })),
  },
  {
    name: 'send failed messages again',
    source: 'pages/receivers.tsx',
    prepare: both(receiver('/rejects'), failure, (api, id) =>
      until(() => count(status, (text) => /"Undelivered":[1-9]/.test(text))(api, id)),
    ),
    path: '/notifications',
    button: 'Send the failed ones again',
  },
  { name: 'download the report', source: 'pages/report.tsx', path: '/report', button: 'Download as CSV' },
];
