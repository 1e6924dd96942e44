/** The values of a definition that the form shows in several fields, such as a user and a password. */
import { isRecord } from '../../../proto/encoding/type-guards.ts';

/** A text for each field, by its label. */
type Texts = Readonly<Record<string, string | undefined>>;

export interface Compound {
  split(value: unknown): Texts;
  /** Returns undefined if the key is to be removed. `stored` is the value before the edit. */
  join(texts: Texts, stored: unknown): unknown;
  /** Returns what the servers could no longer see in the joined value. */
  mistakes(texts: Texts): Texts;
}

const hidden = '(hidden)';

/** The header `Authorization`. A user and a password are encoded as in RFC 7617. */
export const authorization: Compound = {
  split(value) {
    const header = [value].flat().join(', ');
    return header.startsWith('Basic ')
      ? { User: hidden, Password: hidden }
      : { 'Authorization header': header };
  },
  join({ User = '', Password = '', 'Authorization header': header = '' }) {
    if (User.trim() + Password === '') return header.trim() === '' ? undefined : [header.trim()];
    if (Password === hidden) return [`Basic ${hidden}`];
    return [`Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${User.trim()}:${Password}`)))}`];
  },
  mistakes({ User = '', Password = '', 'Authorization header': header = '' }) {
    if (User + Password !== '' && header !== '')
      return { 'Authorization header': 'must be empty if there is a user or a password' };
    if (User.includes(hidden) && Password !== hidden)
      return { User: 'must be entered again with a new password' };
    if (Password.includes(hidden) && User !== hidden)
      return { Password: 'must be entered again with a new user' };
    return User.includes(':') ? { User: 'must not contain a colon' } : {};
  },
};

const isWholeNode = (entry: unknown) => Object.keys(Object(entry)).join() === 'node';
export const otherParents = (value: unknown) => [value ?? []].flat().filter((each) => !isWholeNode(each));

/** The entries of `depends_on` that name only a node. Those with a service or a check stay as they are. */
export const parentNodes: Compound = {
  split: (value) => ({
    'Depends on': [value ?? []]
      .flat()
      .filter(isWholeNode)
      .map((each) => Object(each).node)
      .join(', '),
  }),
  join({ 'Depends on': text = '' }, stored) {
    const nodes = text.split(', ').flatMap((node) => (node === '' ? [] : { node }));
    const all = [...otherParents(stored), ...nodes];
    return all.length === 0 ? undefined : all;
  },
  mistakes: () => ({}),
};

/** The first entry of `assert.json`. The other entries stay as they are. */
export const jsonAssertion: Compound = {
  split(value) {
    const [first] = Object.entries(value ?? {});
    return first ? { 'JSON path': first[0], 'JSON value': expectationText(first[1]) } : {};
  },
  join({ 'JSON path': path = '', 'JSON value': text = '' }, stored) {
    const [first, ...others] = Object.entries(stored ?? {});
    const expected = first && text === expectationText(first[1]) ? first[1] : expectationOf(text.trim());
    return Object.fromEntries(path.trim() === '' ? others : [[path.trim(), expected], ...others]);
  },
  mistakes: ({ 'JSON path': path = '', 'JSON value': text }) =>
    path.trim() === '' && text ? { 'JSON path': 'must not be empty if there is a JSON value' } : {},
};

/** A person who types 3 may not know whether the answer has the number 3 or the string "3", so both pass. */
function expectationOf(text: string): unknown {
  if (text === '') return { exists: true };
  try {
    const value: unknown = JSON.parse(text);
    return isRecord(value) ? value : { one_of: [text, value] };
  } catch {
    return text;
  }
}

function expectationText(expectation: unknown): string {
  const json = JSON.stringify(expectation);
  const candidates = ['', String(Object(expectation).one_of?.[0] ?? expectation)];
  return candidates.find((text) => JSON.stringify(expectationOf(text)) === json) ?? json;
}
