/**
 * Preloaded into the agents of `partition.ts`: opens their TCP connections from TEST_SOURCE_ADDRESS, so that the proxy knows the sender.
 * On the loopback interface, the connections of all agents would otherwise come from 127.0.0.1.
 */
const { Socket } = require('node:net');

const { connect } = Socket.prototype;
Socket.prototype.connect = function (first, ...rest) {
  // `net.connect` passes its arguments as one list.
  const [options] = [first].flat();
  if (options.port !== undefined) options.localAddress ??= process.env.TEST_SOURCE_ADDRESS;
  return connect.call(this, first, ...rest);
};
