/** Three servers of NATS with one JetStream stream, which is stored in files on all of them. */
import { join } from 'node:path';
import { DeliverPolicy, jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { Program } from '../../launcher/program.ts';
import { temporaryFolder, until } from '../support/program.ts';
import { changeFinder, messageOf, type System } from './system.ts';

const numbers = [1, 2, 3];
const addressOf = (number: number): string => `127.0.0.1:${19_900 + number}`;
const routeOf = (number: number): string => `nats://127.0.0.1:${19_950 + number}`;

export async function startNats(): Promise<System> {
  const folder = temporaryFolder();
  const programs = numbers.map(
    (number) =>
      new Program('nats-server', [
        ...['--name', `n${number}`, '--addr', '127.0.0.1', '--port', String(19_900 + number)],
        ...[
          '--jetstream',
          '--store_dir',
          join(folder, `n${number}`),
          '--log',
          join(folder, `n${number}.log`),
        ],
        ...['--cluster_name', 'bench', '--cluster', routeOf(number), '--routes', numbers.map(routeOf).join()],
      ]),
  );
  const first = await until('NATS listens', () => connect({ servers: addressOf(1) }));
  const { streams } = await jetstreamManager(first, { checkAPI: false });
  const leaderName = await until('NATS has a stream', async () => {
    const { cluster } = await streams.add({ name: 'changes', subjects: ['changes.>'], num_replicas: 3 });
    return cluster?.leader;
  });
  const leaderNumber = Number(leaderName.slice(1));
  const order = [...numbers.filter((number) => number !== leaderNumber), leaderNumber];
  const leader = await connect({ servers: addressOf(leaderNumber) });
  const publisher = jetstream(leader);
  return {
    name: 'NATS',
    pids: () => programs.map(({ pid }) => pid),
    write: async (change) =>
      void (await publisher.publish(`changes.${change.service}.${change.host}`, messageOf(change))),
    position: async () => (await streams.info('changes')).state.last_seq,
    async subscribe({ server, service, after, onChange }) {
      const own = await connect({ servers: addressOf(order[server]!) });
      const consumer = await jetstream(own).consumers.getPushConsumer('changes', {
        ...(service !== undefined && { filter_subjects: `changes.${service}.*` }),
        ...(after === undefined
          ? { deliver_policy: DeliverPolicy.New }
          : { deliver_policy: DeliverPolicy.StartSequence, opt_start_seq: after + 1 }),
      });
      const find = changeFinder(onChange);
      const messages = await consumer.consume({ callback: (message) => find(message.string()) });
      return async () => {
        messages.stop();
        await consumer.delete();
        await own.close();
      };
    },
    async stop() {
      await Promise.all([first.close(), leader.close()]);
      await Promise.all(programs.map((program) => program.kill()));
    },
  };
}
