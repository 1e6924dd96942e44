/** CI compiles these tests of types with `test/tsconfig.type-tests.json`. */
import { expectTypeOf, test } from 'vitest';
import type * as client from '../../../../agent/api/client/index.ts';
import type { ApiSnapshot } from '../../../../agent/api/http/events/event-routes-schemas.ts';
import type * as schema from '../../../../proto/schema/event.ts';
import type { gossipEvidence } from '../../../../proto/schema/failure.ts';
import type { LocalEvent } from '../../../../proto/schema/local-event.ts';

/** The same fields as one object type, without those whose types differ on purpose. */
type Fields<Type, Except extends string = never> = { [Key in keyof Type as Exclude<Key, Except>]: Type[Key] };

test('the types of the client are those of the schemas', () => {
  type Rest = 'Kind' | 'Evidence';
  expectTypeOf<Fields<client.LocalEvent, Rest>>().toEqualTypeOf<Fields<LocalEvent, Rest>>();
  expectTypeOf<(typeof gossipEvidence)['_output']>().toExtend<client.FailureEvidence>();
  expectTypeOf<client.GapRecord | client.PositionRecord>().toExtend<schema.StreamMessage>();
  expectTypeOf<ApiSnapshot>().toExtend<Omit<client.Snapshot, 'after' | 'log'>>();
});

test('Kind narrows Evidence', () => {
  const detailOf = (event: client.HealthEvent) => {
    if (event.Kind === 'alert.opened') return event.Evidence.ID;
    return event.Kind === 'node.failed' ? event.Evidence.Reason : '';
  };
  expectTypeOf(detailOf).returns.toEqualTypeOf<string>();
});
