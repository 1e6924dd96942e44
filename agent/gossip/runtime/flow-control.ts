/**
 * Limits the messages from the gossip thread that wait for the main thread. Node.js queues any number of
 * them, so the gossip thread sends more only when the main thread has acknowledged earlier ones. Each kind of
 * message has its own queue in both threads, so that a flood of user events does not hold up the results of
 * pings or the changes of members.
 */
import type { Clock } from '../../../proto/runtime/host.ts';
import { MemberBacklog } from './member-backlog.ts';
import { slicedListener } from './sliced-listener.ts';
import type { FromThread } from './thread-messages.ts';

/** Maximum number of unacknowledged messages of one queue. */
const inFlightMax = 256;
const messagesPerAck = 64;
/** Maximum size of a queue of user events, queries or reports, in bytes. */
const queueBytesMax = 4 * 1024 * 1024;
/** Size that a message counts for besides its content. It limits a queue to 8,192 messages. */
const messageBytes = 512;

/** Says that the main thread has handled another `messagesPerAck` messages of the queue with this name. */
export interface Acknowledgement {
  readonly handled: string;
}

/** The gossip thread's side of the flow control. */
export class Outbox {
  readonly #send: (message: FromThread) => void;
  readonly #queues = new Map<
    string,
    { waiting: MemberBacklog | DroppingQueue; inFlight: number; hasDropped: boolean }
  >();

  constructor(send: (message: FromThread) => void) {
    this.#send = send;
  }

  post(message: FromThread): void {
    const name = queueOf(message);
    if (name === 'urgent') {
      // There are no more results than calls of the main thread.
      this.#send(message);
      return;
    }
    const queue = this.#queues.getOrInsertComputed(name, () => ({
      waiting: name === 'members' ? new MemberBacklog() : new DroppingQueue(),
      inFlight: 0,
      hasDropped: false,
    }));
    if (!queue.waiting.push(message)) queue.hasDropped = true;
    this.#flush(name);
  }

  acknowledge({ handled }: Acknowledgement): void {
    const queue = this.#queues.get(handled);
    if (queue === undefined) return;
    queue.inFlight -= messagesPerAck;
    if (queue.hasDropped) this.post({ message: { kind: 'overload' } });
    queue.hasDropped = false;
    this.#flush(handled);
  }

  #flush(name: string): void {
    const queue = this.#queues.get(name)!;
    while (queue.inFlight < inFlightMax) {
      const message = queue.waiting.shift();
      if (message === undefined) return;
      queue.inFlight += 1;
      this.#send(message);
    }
  }
}

/**
 * The main thread's side of the flow control. Returns a function that passes the messages of each queue to
 * `listener` in order.
 */
export function acknowledgingListener(
  clock: Pick<Clock, 'nowMs'>,
  listener: (message: FromThread) => void,
  acknowledge: (ack: Acknowledgement) => void,
  defer?: (run: () => void) => void,
): (message: FromThread) => void {
  const queues = new Map<string, (message: FromThread) => void>();
  const newQueue = (name: string) => {
    let count = 0;
    const handle = (message: FromThread) => {
      count += 1;
      if (count % messagesPerAck === 0) acknowledge({ handled: name });
      listener(message);
    };
    return slicedListener(clock, handle, defer);
  };
  return (message) => {
    const name = queueOf(message);
    if (!queues.has(name)) queues.set(name, newQueue(name));
    queues.get(name)!(message);
  };
}

function queueOf(message: FromThread): string {
  if ('userEvent' in message) return 'events';
  if ('query' in message) return 'queries';
  if ('message' in message) return message.message.kind;
  // Other results stay behind the changes of members, so that the member list is complete when a join
  // returns.
  return 'result' in message && message.isUrgent ? 'urgent' : 'members';
}

class DroppingQueue {
  readonly #messages: FromThread[] = [];
  #bytes = 0;

  /** Adds a message, or returns false if the queue is full. */
  push(message: FromThread): boolean {
    if (this.#bytes >= queueBytesMax) return false;
    this.#bytes += bytesOf(message);
    this.#messages.push(message);
    return true;
  }

  shift(): FromThread | undefined {
    const message = this.#messages.shift();
    if (message !== undefined) this.#bytes -= bytesOf(message);
    return message;
  }
}

function bytesOf(message: FromThread): number {
  if ('userEvent' in message)
    return messageBytes + message.userEvent.name.length + message.userEvent.payload.length;
  if ('query' in message)
    return messageBytes + message.name.length + message.from.length + message.payload.length;
  return messageBytes + JSON.stringify(message).length;
}
