import { beforeEach, describe, expect, test } from 'vitest';
import type { TestClient } from './support/dial.js';
import { TestServer } from './support/dial.js';
import type { Header } from './support/wire.js';
import { call, data, E, F, frame, GRPC_HEADERS, headers, message, request, T } from './support/wire.js';

let server: TestServer;
let client: TestClient;
beforeEach(() => {
  server = new TestServer();
  client = server.dial();
});

function isMalformed(list: readonly Header[]): void {
  client.send(headers(1, list), call(3));
  expect(client.resetOf(1)).toBe(E.PROTOCOL_ERROR);
  expect(client.answer(3).code).toBe('0');
  expect(client.goaway).toBe(null);
}

describe('a request (RFC 9113 8.1)', () => {
  test('may end with trailers', () => {
    client.send(headers(1), data(1, message('x')), headers(1, [['x-late', '1']], true));
    expect(client.answer(1).code).toBe('0');
  });

  test('with a second header block that does not end the stream is malformed', () => {
    client.send(headers(1, request({ ':path': '/t.T/Stream' })), headers(1, [['x-late', '1']]));
    expect(client.resetOf(1)).toBe(E.PROTOCOL_ERROR);
  });

  test('8.1: with pseudo-headers in trailers is malformed', () => {
    client.send(headers(1, request({ ':path': '/t.T/Stream' })), headers(1, [[':path', '/']], true));
    expect(client.resetOf(1)).toBe(E.PROTOCOL_ERROR);
  });

  test('8.1.1: with less body than content-length is malformed', () => {
    client.send(headers(1, request({ 'content-length': '10' })), data(1, message('x'), true));
    expect(client.resetOf(1)).toBe(E.PROTOCOL_ERROR);
  });

  test('8.1.1: with more body than content-length is malformed', () => {
    client.send(headers(1, request({ 'content-length': '5', ':path': '/t.T/Stream' })), data(1, message('x')));
    expect(client.resetOf(1)).toBe(E.PROTOCOL_ERROR);
  });

  test('8.1.1: with a content-length and no body is malformed', () => {
    client.send(headers(1, request({ 'content-length': '5' }), true));
    expect(client.resetOf(1)).toBe(E.PROTOCOL_ERROR);
  });

  test('8.1.1: with trailers before the end of content-length is malformed', () => {
    client.send(headers(1, request({ 'content-length': '9', ':path': '/t.T/Stream' })), data(1, message('x')));
    client.send(headers(1, [['x-late', '1']], true));
    expect(client.resetOf(1)).toBe(E.PROTOCOL_ERROR);
  });

  test('8.1.1: with a body of content-length is accepted', () => {
    client.send(call(1, 'x', { 'content-length': '6' }));
    expect(client.answer(1).code).toBe('0');
  });

  test.each(['-1', '1x', '', '99999999999999999999'])('8.1.1: with a content-length of "%s" is malformed', (value) => {
    isMalformed(request({ 'content-length': value }));
  });
});

describe('a header field (RFC 9113 8.2.1)', () => {
  test.each([
    ['upper case', 'X-A', 'b'],
    ['a space in a name', 'x a', 'b'],
    ['a colon in a name', 'x:a', 'b'],
    ['a control character in a name', 'x\x01', 'b'],
    ['a byte above ASCII in a name', 'x\xff', 'b'],
    ['no name', '', 'b'],
    ['NUL in a value', 'x-a', 'b\0'],
    ['LF in a value', 'x-a', 'b\nc'],
    ['CR in a value', 'x-a', 'b\rc'],
    ['a space before a value', 'x-a', ' b'],
    ['a tab after a value', 'x-a', 'b\t'],
  ])('makes the request malformed: %s', (_, name, value) => {
    isMalformed([...GRPC_HEADERS, [name, value]]);
  });

  test('may have an empty value, or bytes above ASCII', () => {
    client.send(
      headers(1, [...request({ ':path': '/t.T/Meta' }), ['x-e', ''], ['x-a', 'caf\xe9']]),
      data(1, message(''), true),
    );
    expect(client.body(1).toString('utf8', 5)).toBe('café|undefined|0');
  });
});

describe('a header field of HTTP/1.1 connections (RFC 9113 8.2.2)', () => {
  test.each(['connection', 'proxy-connection', 'keep-alive', 'transfer-encoding', 'upgrade'])(
    '%s makes the request malformed',
    (name) => {
      isMalformed([...GRPC_HEADERS, [name, 'x']]);
    },
  );

  test('te other than trailers makes the request malformed', () => {
    isMalformed(request({ te: 'gzip' }));
  });

  test('te is optional', () => {
    client.send(call(1, 'x', { te: undefined }));
    expect(client.answer(1).code).toBe('0');
  });
});

describe('pseudo-headers (RFC 9113 8.3)', () => {
  test.each([':method', ':scheme', ':path'])('8.3.1: a request without %s is malformed', (name) => {
    isMalformed(request({ [name]: undefined }));
  });

  test.each([':method', ':scheme', ':path', ':authority'])('8.3: a request with two %s is malformed', (name) => {
    isMalformed([[name, 'POST'], ...GRPC_HEADERS]);
  });

  test('8.3: a request with one after a regular field is malformed', () => {
    isMalformed([...GRPC_HEADERS.slice(1), GRPC_HEADERS[0]!]);
  });

  test('8.3: a request with one of a response is malformed', () => {
    isMalformed([[':status', '200'], ...GRPC_HEADERS]);
  });

  test('8.3: a request with an unknown one is malformed', () => {
    isMalformed([[':color', 'red'], ...GRPC_HEADERS]);
  });

  test('8.3.1: a request with an empty path is malformed', () => {
    isMalformed(request({ ':path': '' }));
  });

  test('8.3.1: a request with a Host that differs from :authority is malformed', () => {
    isMalformed(request({ host: 'there' }));
  });

  test('8.3.1: a request with two Hosts is malformed', () => {
    isMalformed([...GRPC_HEADERS, ['host', 'here'], ['host', 'here']]);
  });

  test('8.3.1: a request may have Host alone, or equal to :authority', () => {
    client.send(call(1, 'x', { ':authority': undefined, host: 'h' }), call(3, 'x', { host: 'HERE' }));
    expect([1, 3].map((id) => client.answer(id).code)).toEqual(['0', '0']);
  });

  test('8.5: CONNECT with a path is malformed', () => {
    isMalformed(request({ ':method': 'CONNECT' }));
  });
});

describe('plain HTTP requests', () => {
  const GET = request({ ':method': 'GET', ':path': '/health?a=b', 'content-type': undefined, te: undefined });

  test('get 415 without a handler for them, like from gRPC for Go', () => {
    client.send(headers(1, GET, true), headers(3, request({ 'content-type': 'application/grpcx' }), true));
    expect(client.answer(1)).toMatchObject({ http: '415', code: '3', message: 'invalid gRPC request content-type ""' });
    expect(client.answer(3).message).toBe('invalid gRPC request content-type "application/grpcx"');
  });

  describe('plain HTTP requests with a handler', () => {
    beforeEach(() => {
      server = new TestServer({ streamWindowBytes: 65_535 }, true);
      client = server.dial();
    });

    test('may have no body', () => {
      client.send(headers(1, [...GET, ['x-a', '1'], ['x-a', '2'], ['cookie', 'a=1'], ['cookie', 'b=2']], true));
      const { request: got, events } = server.http[0]!;
      expect(got).toMatchObject({ method: 'GET', target: '/health?a=b', authority: 'here', scheme: 'http' });
      expect([got.header('x-a'), got.header('cookie'), got.header('x-b')]).toEqual(['1, 2', 'a=1; b=2', undefined]);
      expect([...got.headers()]).toContainEqual(['x-a', '2']);
      got.respond(201, [
        ['content-type', 'text/plain'],
        ['connection', 'close'],
      ]);
      got.write(Buffer.from('he'));
      got.write(Buffer.from('llo'));
      got.end();
      server.time.settle();
      const [head, ...more] = client.log.of(T.HEADERS, 1);
      expect(client.log.fields(head!)).toEqual({ ':status': '201', 'content-type': 'text/plain' });
      expect(more).toEqual([]);
      expect(client.body(1).toString()).toBe('hello');
      expect(client.log.of(T.DATA, 1).at(-1)!.flags).toBe(F.END_STREAM);
      expect(events).toEqual(['close']);
    });

    test('are answered in one frame if the response has no body', () => {
      client.send(headers(1, GET, true));
      server.http[0]!.request.respond(204, []);
      server.http[0]!.request.end();
      server.time.settle();
      expect(client.log.all.filter(({ id }) => id === 1)).toMatchObject([
        { type: T.HEADERS, flags: F.END_HEADERS | F.END_STREAM },
      ]);
    });

    test('may be answered in parts over time', () => {
      client.send(headers(1, GET, true));
      server.http[0]!.request.write(Buffer.from('part'));
      server.time.settle();
      expect(client.ended(1)).toBe(false);
      server.http[0]!.request.end();
      server.time.settle();
      expect(client.ended(1)).toBe(true);
      expect(client.answer(1)).toMatchObject({ http: '200', code: undefined });
    });

    test('get no body for HEAD', () => {
      client.send(headers(1, request({ ':method': 'HEAD', 'content-type': undefined }), true));
      server.http[0]!.request.write(Buffer.from('body'));
      server.http[0]!.request.end();
      server.time.settle();
      expect(client.body(1)).toHaveLength(0);
    });

    test('deliver their body as it is requested, and renew the window as it is read', () => {
      client.send(headers(1, request({ ':path': '/upload', 'content-type': 'text/plain' })));
      const { request: got, body, events } = server.http[0]!;
      for (let i = 0; i < 3; i++) client.send(data(1, Buffer.alloc(16_000, i)));
      expect(body).toHaveLength(0);
      expect(client.log.of(T.WINDOW_UPDATE, 1)).toHaveLength(0);
      for (let i = 0; i < 3; i++) {
        got.read();
        server.time.settle();
        expect(body).toHaveLength(i + 1);
      }
      expect(client.log.of(T.WINDOW_UPDATE, 1)).toHaveLength(1);
      client.send(data(1, '', true));
      expect(events).toEqual([]);
      got.read();
      server.time.settle();
      expect(events).toEqual(['end']);
      expect(Buffer.concat(body)).toHaveLength(48_000);
    });

    test('may be cancelled', () => {
      client.send(headers(1, GET, true), frame(T.RST_STREAM, 0, 1, '00000008'));
      expect(server.http[0]!.events).toEqual(['close']);
      server.http[0]!.request.respond(200, []);
      server.http[0]!.request.end();
      server.time.settle();
      expect(client.log.of(T.HEADERS, 1)).toHaveLength(0);
    });

    test('share the connection with gRPC', () => {
      client.send(headers(1, GET, true), call(3));
      expect(client.answer(3).code).toBe('0');
    });

    test('are answered without header fields that would be invalid', () => {
      client.send(headers(1, GET, true));
      server.http[0]!.request.respond(200, [
        ['x-ok', '1'],
        ['X-Upper', '1'],
        ['x-split', 'a\r\nb: c'],
        ['x y', '1'],
      ]);
      server.http[0]!.request.end();
      server.time.settle();
      expect(client.log.fields(client.log.of(T.HEADERS, 1)[0]!)).toEqual({ ':status': '200', 'x-ok': '1' });
    });
  });
});
