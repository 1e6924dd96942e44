import { test } from 'vitest';
import { appendFileSync as a } from 'node:fs';
import { WholeSystem } from './cluster.ts';
test.each([0,1,2])('lag', async (i) => {
  const s = await WholeSystem.create({ seed: 'x', servers: 3, agents: 6 });
  s.start(); await s.clock.settleFor(15000);
  if(i==0) for (const v of s.clients) {
    const rep=s.split([v]); v.end('power'); let t=0;
    while(t<30000&&!s.referenceLog.events.some(e=>e.Kind==='node.failed'&&e.Node===v.name)){await s.clock.settleFor(10);t+=10;}
    rep(); v.start(); await s.clock.settleFor(6300);
  }
  const g=s.clients[i]; s.split([g],{traffic:(await import('../machine/firewall.ts')).allTraffic.filter(x=>x!=='rpc')}); await s.clock.settleFor(60000);
  const n=s.referenceLog.events.length; const u=s.servers.find(x=>x.name===g.api.poolStatus().used.name); s.split([u]); u.end('power');
  const L=x=>a('/tmp/pool.lag',x+'\n'); L(`--- ${g.name} ${u.name} ${new Date(s.clock.wallMs()).toISOString()}`);
  for(let k=0;k<10;k++){await s.clock.settleFor(10000); L(`${s.leader?.name} ${s.leader?.api.membership.member(u.name)?.state} used ${g.api.poolStatus().used?.name} ${s.servers.map(x=>x.api?.raftStatus()?.commit_index)}`)}
  L(s.referenceLog.events.slice(n-3).map(e=>`${e.Kind} ${e.Node} ${e.Time}`).join('\n')); L(JSON.stringify(s.violations.list).slice(0,900));
},90000);
