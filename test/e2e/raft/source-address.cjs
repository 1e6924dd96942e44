/**
 * Preloaded into the agents of `partition.ts`: opens their TCP connections from TEST_SOURCE_ADDRESS, so that the proxy knows the sender.
 * On the loopback interface, the connections of all agents would otherwise come from 127.0.0.1.
 */
const net = require('node:net');

const { connect } = net;
net.connect = (options, ...rest) =>
  connect({ localAddress: process.env.TEST_SOURCE_ADDRESS, ...options }, ...rest);
require('node:module').syncBuiltinESMExports();
