import { expect, test } from 'vitest';
import { Http1Reader } from '../../../../checks/host/network/http1-reader.ts';

/** Status and body, or the error of the headers. `bytes` is the size of the chunks. */
async function read(answer: string, { method = 'GET', bytes = 1_000_000 } = {}): Promise<string> {
  const all = Buffer.from(answer, 'latin1');
  let at = 0;
  const reader = new Http1Reader(async () => {
    at += bytes;
    return at - bytes < all.length ? all.subarray(at - bytes, at) : null;
  });
  let head: Awaited<ReturnType<Http1Reader['head']>>;
  try {
    head = await reader.head(method);
  } catch (error) {
    return (error as Error).message;
  }
  let body = '';
  try {
    for await (const part of reader.body(head.bodyLength)) body += part.toString('latin1');
  } catch (error) {
    body += ` (${(error as Error).message})`;
  }
  return `${head.status} ${body}`;
}

const answer = (fields: string) => `HTTP/1.1 200 OK\r\n${fields}\r\nContent-Length: 2\r\n\r\nok`;
const framed = (fields: string, body: string) => `HTTP/1.1 200 OK\r\n${fields}\r\n\r\n${body}`;

// The results in this file were recorded from HTTP checks of Consul 1.8.7.
test.each([
  [
    '20 KB of headers',
    answer(Array.from({ length: 20 }, (_, i) => `X-${i}: ${'a'.repeat(1_000)}`).join('\r\n')),
  ],
  ['one header of 1 MB', answer(`X-Long: ${'a'.repeat(1_000_000)}`)],
  ['3000 headers', answer(Array.from({ length: 3_000 }, (_, i) => `X-${i}: a`).join('\r\n'))],
  ['bare line feeds', 'HTTP/1.1 200 OK\nContent-Length: 2\n\nok'],
  ['a folded header', answer('X-A: a\r\n b\r\n\tc')],
  ['a folded Content-Length', framed('Content-Length:\r\n 2', 'ok')],
  ['a control character in a value', answer('X-A: a\x01b')],
  ['a carriage return in a value', answer('X-A: a\rb')],
  ['two carriage returns at the end of a line', answer('X-A: a\r')],
  ['a byte beyond ASCII in a name', answer('X-\xe9: 1')],
  ['a space in a name', answer('X A: 1')],
  ['a space before the colon', framed('Content-Length : 2', 'ok')],
  ['brackets in a name', answer('X(A)@: 1')],
  ['an empty name', answer(': 1')],
  ['an empty value', answer('X-A:')],
  ['Content-Length twice and equal', answer('Content-Length: 2')],
  ['an empty Content-Length', framed('Content-Length:', 'ok')],
  ['a Content-Length with zeros', framed('Content-Length: 0002', 'ok')],
  ['no length', framed('X-A: 1', 'ok')],
  ['HTTP/1.0 without a length', 'HTTP/1.0 200 OK\r\n\r\nok'],
  ['another version', 'HTTP/2.0 200 OK\r\nContent-Length: 2\r\n\r\nok'],
  ['no reason phrase', 'HTTP/1.1 200\r\nContent-Length: 2\r\n\r\nok'],
  ['two spaces before the status', 'HTTP/1.1  200 OK\r\nContent-Length: 2\r\n\r\nok'],
  ['a reason phrase of 100 KB', `HTTP/1.1 200 ${'x'.repeat(100_000)}\r\nContent-Length: 2\r\n\r\nok`],
  ['100 Continue before it', `HTTP/1.1 100 Continue\r\n\r\n${answer('X-A: 1')}`],
  ['103 Early Hints before it', `HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n${answer('X-A: 1')}`],
  ['chunks', framed('Transfer-Encoding: Chunked', '2\r\nok\r\n0\r\n\r\n')],
  [
    'chunks and a Content-Length',
    framed('Transfer-Encoding: chunked\r\nContent-Length: 5', '2\r\nok\r\n0\r\n\r\n'),
  ],
  ['chunk extensions', framed('Transfer-Encoding: chunked', '2;a=b;c="d"\r\nok\r\n0;x\r\n\r\n')],
  ['spaces after a chunk size', framed('Transfer-Encoding: chunked', '2  \r\nok\r\n0\r\n\r\n')],
  ['trailers', framed('Transfer-Encoding: chunked\r\nTrailer: X-T', '2\r\nok\r\n0\r\nX-T: 1\r\n\r\n')],
  ['more than Content-Length says', answer('X-A: 1').concat('more')],
])('an answer with %s is read, in one piece and byte by byte', async (_name, bytes) => {
  expect(await read(bytes)).toBe('200 ok');
  if (bytes.length < 1_000) expect(await read(bytes, { bytes: 1 })).toBe('200 ok');
});

test.each([
  ['HTTP/1.1 999 Denied\r\n\r\n', '999 '],
  ['HTTP/1.1 204 No Content\r\nContent-Length: 2\r\n\r\nok', '204 '],
  ['HTTP/1.1 304 Not Modified\r\n\r\n', '304 '],
  ['HTTP/1.1 101 Switching Protocols\r\nUpgrade: x\r\n\r\nabc', '101 '],
  ['HTTP/1.0 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n', '200 2\r\nok\r\n0\r\n\r\n'],
])('%j is %j', async (bytes, wanted) => {
  expect(await read(bytes)).toBe(wanted);
});

test.each([
  ['', 'EOF'],
  ['HTTP/1.1 200 OK', 'unexpected EOF'],
  ['HTTP/1.1 200 OK\r\nContent-Length: 2\r\n', 'unexpected EOF'],
  ['HTTP/1.1 100 Continue\r\n\r\n', 'unexpected EOF'],
  ['SSH-2.0-OpenSSH_9.2\r\n', 'malformed HTTP response "SSH-2.0-OpenSSH_9.2"'],
  ['ok, plain text\r\n', 'malformed HTTP status code "plain"'],
  ['ICY 200 OK\r\n\r\n', 'malformed HTTP version "ICY"'],
  ['\r\nHTTP/1.1 200 OK\r\n\r\n', 'malformed HTTP response ""'],
  ['HTTP/1.1 20 OK\r\n\r\n', 'malformed HTTP status code "20"'],
  ['HTTP/1.1 2000 OK\r\n\r\n', 'malformed HTTP status code "2000"'],
  [answer('garbage'), 'malformed MIME header: missing colon: "garbage"'],
  [framed(' X: y', ''), 'malformed MIME header initial line: " X: y"'],
  [answer('Content-Length: 3'), 'message cannot contain multiple Content-Length headers; got ["3" "2"]'],
  [framed('Content-Length: 2, 2', 'ok'), 'bad Content-Length "2, 2"'],
  [framed('Content-Length: -2', 'ok'), 'bad Content-Length "-2"'],
  [framed('Transfer-Encoding: gzip, chunked', ''), 'unsupported transfer encoding: "gzip, chunked"'],
  [framed('Transfer-Encoding: identity', 'ok'), 'unsupported transfer encoding: "identity"'],
  [
    framed('Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked', ''),
    'too many transfer encodings: ["chunked" "chunked"]',
  ],
  [framed('Transfer-Encoding: chunked\r\nTrailer: Content-Length', ''), 'bad trailer key "content-length"'],
  ['HTTP/1.1 102 Processing\r\n\r\n'.repeat(6), 'too many 1xx informational responses'],
])('%j is an error with a reason', async (bytes, message) => {
  expect(await read(bytes)).toBe(message);
});

test.each([
  [framed('Content-Length: 10', 'ok'), '200 ok (unexpected EOF)'],
  [framed('Transfer-Encoding: chunked', '5\r\nok'), '200 ok (unexpected EOF)'],
  [framed('Transfer-Encoding: chunked', '2\r\nok\r\n'), '200 ok (unexpected EOF)'],
  [framed('Transfer-Encoding: chunked', 'zz\r\nok'), '200  (invalid chunk length "zz")'],
  [framed('Transfer-Encoding: chunked', '2\r\nokXX0\r\n\r\n'), '200 ok (malformed chunked encoding)'],
])('%j has a status, and its body an error', async (bytes, wanted) => {
  expect(await read(bytes)).toBe(wanted);
});

test('the response to HEAD has no body, whatever its headers say', async () => {
  expect(await read(framed('Content-Length: 5', ''), { method: 'HEAD' })).toBe('200 ');
  expect(await read(framed('Transfer-Encoding: chunked', ''), { method: 'HEAD' })).toBe('200 ');
});

test('endless headers are an error after 10 MiB, and use little memory', async () => {
  const first = [Buffer.from('HTTP/1.1 200 OK\r\n')];
  const block = Buffer.from(`X-A: ${'a'.repeat(60_000)}\r\n`);
  const reader = new Http1Reader(async () => first.pop() ?? block);
  await expect(reader.head('GET')).rejects.toThrow('headers exceeded 10485760 bytes');
});
