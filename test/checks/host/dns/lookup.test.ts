test('a lookup for one IP version goes on to the next source, and asks only for that version', async () => {
  write({ hosts: '2001:db8::1 web.test\n192.0.2.1 old.test\n', resolvConf: 'nameserver 127.0.0.1\n' });
  const asked: string[] = [];
  const lookup = hostLookup(
    files,
    await nameServers((question) => (asked.push(question) ? knows(question) : [])),
  );
  expect(await lookup('web.test.', running, 80, 4)).toEqual([{ address: '192.0.2.7', family: 4 }]);
  expect(await lookup('web.test.', running, 80, 6)).toEqual([{ address: '2001:db8::1', family: 6 }]);
  await expect(lookup('old.test.', running, 80, 6)).rejects.toThrow('no IPv6 address');
  await expect(lookup('192.0.2.1', running, 80, 6)).rejects.toThrow('no IPv6 address');
  expect(asked).toEqual(['web.test A', 'old.test AAAA']);
});
