/** DNS answers as dig and HAProxy read them. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type TestAgent, TestFleet, until } from '../e2e/agents.ts';
import { serve } from '../http/serve.ts';
import { describeWithPeers, findProgram } from '../peers.ts';
import { freePort } from '../ports.ts';

let fleet: TestFleet;
let server: TestAgent;
let folder: string;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'rollcall-dns-'));
  fleet = await TestFleet.create();
  [server] = (await fleet.startServers(1)) as [TestAgent];
});

afterAll(async () => {
  await fleet.stop();
  await rm(folder, { recursive: true, force: true });
});

describeWithPeers('dig', ['dig'], () => {
  async function dig(...args: string[]): Promise<string[]> {
    const options = ['@127.0.0.1', '-p', `${server.ports.dns}`, '+noall', '+answer', '+comments'];
    const { stdout } = await execa(findProgram('dig')!, [...options, ...args]);
    return stdout.split('\n');
  }

  test('a truncated answer is repeated over TCP and is complete', async () => {
    for (let number = 1; number <= 60; number++) {
      const body = {
        ...{ Node: `ext-${number}`, Address: `198.51.100.${number}` },
        Service: { Service: 'many', Port: 1000 + number },
      };
      expect((await server.fetch('PUT', '/v1/catalog/register', body)).status).toBe(200);
    }
    const srv = (lines: readonly string[]) => lines.filter((line) => /\sSRV\s/.test(line));
    const cut = await dig('many.service.consul', 'SRV', '+noedns', '+ignore');
    expect(cut.join()).toContain('flags: qr aa tc rd');
    expect(srv(cut)).toHaveLength(8);
    const whole = await dig('many.service.consul', 'SRV', '+noedns');
    expect(whole.join()).toContain('retrying in TCP mode');
    expect(srv(whole)).toHaveLength(60);
    expect(srv(await dig('many.service.consul', 'SRV', '+bufsize=4096', '+notcp', '+ignore'))).toHaveLength(
      60,
    );
  });

  test('dig accepts the answers for nodes, addresses and the domain, and reports no malformed packet', async () => {
    const answers = async (...args: string[]) => {
      const lines = await dig(...args);
      expect(lines.join('\n')).not.toMatch(/malformed|extra bytes|mismatch/i);
      return lines
        .filter((line) => line !== '' && !line.startsWith(';'))
        .map((line) => line.split(/\s+/).slice(3).join(' '));
    };
    expect(await answers('server-1.node.dc1.consul')).toEqual(['A 127.0.0.1']);
    expect(await answers('server-1.node.consul', 'AAAA')).toEqual([]);
    expect(await answers('-x', '127.0.0.1')).toEqual(['PTR server-1.node.dc1.consul.']);
    expect(await answers('consul', 'NS', '+tcp')).toEqual(['NS server-1.node.dc1.consul.']);
    expect(await answers('_consul._tcp.service.consul', 'SRV')).toEqual([
      `SRV 1 256 ${server.ports.server} server-1.node.dc1.consul.`,
    ]);
  });
});

describeWithPeers('HAProxy', ['haproxy'], () => {
  test('servers follow the checks of their instances', async () => {
    const backends = [await startBackend('a'), await startBackend('b')] as const;
    const services = backends.map(({ name, port }) => ({
      ...{ id: `web-${name}`, name: 'web', port },
      check: { http: `http://127.0.0.1:${port}/health`, interval: '200ms' },
    }));
    const file = join(folder, 'web.json');
    await writeFile(file, JSON.stringify({ services }));
    const agent = await fleet.start('web', ['--config', file, '--join', server.gossip]);
    const port = await startHaproxy(agent.ports.dns);
    /** The backends that answer twenty requests. */
    const answering = async () => {
      const names = new Set<string>();
      for (let i = 0; i < 20; i++) {
        const answer = await fetch(`http://127.0.0.1:${port}/`, { headers: { connection: 'close' } }).catch(
          () => null,
        );
        names.add(answer?.ok === true ? await answer.text() : 'none');
      }
      return [...names].sort().join();
    };
    await fleet.until('both instances are used', async () => (await answering()) === 'a,b');
    // It still answers requests: only its check tells HAProxy to stop.
    backends[0].healthy = false;
    await fleet.until('the critical instance is not used', async () => (await answering()) === 'b');
    backends[0].healthy = true;
    await fleet.until('the instance is used again', async () => (await answering()) === 'a,b');
  });

  /** An HTTP service that answers with its name; `/health` depends on `healthy`. */
  async function startBackend(name: string) {
    const backend = { name, port: 0, healthy: true };
    const http = await serve(({ url }) => ({
      status: url === '/health' && !backend.healthy ? 503 : 200,
      body: name,
    }));
    backend.port = http.port;
    return backend;
  }

  /**
   * Returns its port. The `resolvers` section is the one of
   * docs/how-to/use-dns-and-locks.md#find-services-with-dns.
   */
  async function startHaproxy(dnsPort: number): Promise<number> {
    const port = await freePort();
    const config = join(folder, 'haproxy.cfg');
    await writeFile(
      config,
      `defaults
  mode http
  timeout connect 1s
  timeout client 5s
  timeout server 5s
resolvers rollcall
  nameserver agent 127.0.0.1:${dnsPort}
  accepted_payload_size 8192
  hold valid 1s
  hold nx 5s
frontend web
  bind 127.0.0.1:${port}
  default_backend web
backend web
  server-template web 20 _web._tcp.service.consul resolvers rollcall resolve-prefer ipv4 check
`,
    );
    const haproxy = execa(findProgram('haproxy')!, ['-db', '-f', config], { reject: false, stdio: 'ignore' });
    onTestFinished(async () => {
      haproxy.kill('SIGKILL');
      await haproxy;
    });
    await until('HAProxy listens', async () =>
      fetch(`http://127.0.0.1:${port}/`).then(
        () => true,
        () => false,
      ),
    );
    return port;
  }
});
