import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { decodeResponse, encodeQuery } from '../../../../src/base/dns/message.js';
import { parseNameSettings } from '../../../../src/base/dns/resolver-settings.js';
import { parseDurationMs } from '../../../../src/base/go/duration.js';
import { parseInteger } from '../../../../src/base/go/strconv.js';
import { parseUrls } from '../../../../src/base/go/url.js';
import { binaryFault } from '../../../../src/base/h2/grpc/binary-metadata.js';
import { decodeTimeout } from '../../../../src/base/h2/grpc/timeout.js';
import { parseHex } from '../../../../src/base/util/bytes/hex.js';
import { canonicalUrl } from '../../../../src/base/util/net/addresses.js';
import { Compare } from '../../../../src/base/wire/index.js';
import { parseCompare } from '../../../../src/cli/keelctl/kv/txn.js';
import { splitWords } from '../../../../src/cli/keelctl/kv/words.js';
import { JwtTokens } from '../../../../src/store/auth/jwt.js';
import { parseTokenOptions } from '../../../../src/store/auth/token-options.js';
import { parseListenUrl } from '../../../../src/store/embed/listen-url.js';
import { cleanPath, encodePath, parseTarget } from '../../../../src/store/gateway/target.js';
import { addressOf } from '../../../../src/store/peer/identity/address.js';
import { ConfigError } from '../../../../src/store/server/index.js';
import { checkPeerUrls } from '../../../../src/store/server/requests/peer-urls.js';
import { downgradeRefusal } from '../../../../src/store/server/state/downgrade.js';
import { Fail } from '../../../../src/tools/terminal/fail.js';
import type { FuzzTarget } from '../target.js';
import { PROTOTYPE_NAMES } from './messages.js';
import { accepts, anyOf, part } from './parts.js';

interface Parser {
  readonly examples: readonly (string | Buffer)[];
  parse(text: string, bytes: Buffer): boolean;
}

/** Checks a parser that returns a number, or its error as null or a text. */
function isNumber(result: number | string | null): boolean {
  assert(!Number.isNaN(result));
  return typeof result === 'number';
}

/** Runs a parser whose declared error is a plain Error. */
function acceptsPlain(parse: () => void): boolean {
  try {
    parse();
    return true;
  } catch (err) {
    if ((err as Error).name === 'Error') return false;
    throw err;
  }
}

const sign = (input: Buffer): Buffer => createHmac('sha256', 'secret').update(input).digest();
const SIGNER = { method: 'HS256', sign, verify: (input: Buffer, signature: Buffer) => sign(input).equals(signature) };

function identifies(text: string): boolean {
  const tokens = new JwtTokens(SIGNER, 1000, { wall: () => 0 });
  assert.equal(typeof tokens.verify(text), 'string');
  const signed = text
    .split('\n', 2)
    .map((json) => Buffer.from(json).toString('base64url'))
    .join('.');
  return typeof tokens.verify(`${signed}.${sign(Buffer.from(signed)).toString('base64url')}`) !== 'string';
}

function dns(type: 'A' | 'AAAA' | 'PTR', data: readonly number[]): Parser {
  const query = { id: 1, name: 'a.invalid', type };
  const question = encodeQuery(query, false).subarray(12);
  const record = part([0xc0, 12], question.subarray(-4), '\0\0\0\0', Buffer.of(0, data.length, ...data));
  return {
    examples: [part([0, 1, 0x81, 0x80, 0, 1, 0, 2, 0, 0, 0, 0], question, record, record)],
    // Any Error is declared: the resolver asks the next server. An answer has a length of 16 bits.
    parse: (_, bytes) => accepts(Error, () => decodeResponse(bytes.subarray(0, 0xffff), query)),
  };
}

const DURATIONS = ['1h30m', '-1.5s', '.5µs', '0', '300ms10ns'];
const URLS = ['http://127.0.0.1:2379', 'https://[::ffff:1.2.3.4%eth0]:65535/', 'unix://a:1,http://localhost:0'];

const PARSERS: readonly Parser[] = [
  { examples: DURATIONS, parse: (text) => isNumber(parseDurationMs(text)) },
  { examples: ['5S', '99999999n'], parse: (text) => isNumber(decodeTimeout(text)) },
  {
    examples: ['-0x7f', '0b1_0', '017', '12'],
    parse: (text) => typeof parseInteger(text, 0, 'ParseInt') === 'bigint',
  },
  { examples: ['8e9e05c52164694d', '0x1'], parse: (text) => parseHex(text) !== undefined },
  { examples: ['3.5', '3.5.0-rc.1+a'], parse: (text) => downgradeRefusal(text, '3.6.0') === null },
  { examples: ['AAEC', 'AA=='], parse: (text) => binaryFault('a-bin', text) === null },
  { examples: URLS, parse: (text) => acceptsPlain(() => parseUrls(text)) },
  { examples: URLS, parse: (text) => accepts(ConfigError, () => parseListenUrl(text, 'flag')) },
  {
    examples: URLS,
    parse(text) {
      canonicalUrl(text);
      assert(Number(addressOf(text)?.split(':').at(-1) ?? 0) < 65_536, 'Node throws when it dials such a port');
      return checkPeerUrls([text]) !== null;
    },
  },
  {
    examples: ['/v3/../a//%41%c3%a4/?x=1', 'http://host/health'],
    parse(text) {
      const target = parseTarget(text);
      if (target !== null) assert.doesNotMatch(encodePath(cleanPath(target.path)), /^\/[/\\]/);
      return target !== null;
    },
  },
  {
    examples: ['jwt,sign-method=ES256,priv-key=a,pub-key=b,ttl=1h5m', 'simple'],
    parse: (text) => typeof parseTokenOptions(text) !== 'string',
  },
  { examples: ['{"alg":"HS256"}\n{"username":"a","revision":1,"exp":5}'], parse: identifies },
  {
    examples: [`put "a\\x00\\u00e4\\U0001f600\\101\\n" 'b c' d`],
    parse: (text) => accepts(Fail, () => splitWords(text)),
  },
  {
    examples: ['mod("a") > "0"', 'val(`a`) != "b\\t"', 'lease("a") = "1f"'],
    parse: (text) =>
      accepts(Fail, () => {
        const compare = parseCompare(text);
        assert(typeof compare.result === 'number' && compare.targetUnion !== 0);
        Compare.encode(compare);
      }),
  },
  {
    examples: ['127.0.0.1 a a.b. # c\n::1 a\nnameserver ::1\nsearch a b\noptions ndots:2 use-vc\nhosts: files dns\n'],
    parse: (text) => parseNameSettings(text, text, text).hosts.size > 0,
  },
  dns('A', [127, 0, 0, 1]),
  dns('AAAA', [...Buffer.alloc(15), 1]),
  dns('PTR', [1, 98, 0xc0, 12]),
];

/** Durations, numbers, URLs, tokens, keelctl's lines, resolver settings and DNS answers. The first byte picks one. */
export const smallParsers: FuzzTarget = {
  name: 'small-parsers',
  inputs: anyOf(PARSERS.flatMap(({ examples }, i) => examples.map((example) => part(i, example)))),
  words: [...'" \' ` \\ \\" \\U \\x % . , : / [ ] = > _ - 0 9 f s m \r \n \u2028'.split(' '), ' ', ...PROTOTYPE_NAMES],
  quickInputs: 1000,
  run(input) {
    const bytes = input.subarray(1);
    return PARSERS[(input[0] ?? 0) % PARSERS.length]!.parse(bytes.toString(), bytes);
  },
};
