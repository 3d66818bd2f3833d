/** Parsers of short texts: selectors, quantities, schedules, and the small ones together. */
import assert from 'node:assert';
import { parseSchedule } from '../../../../src/kube/api/cron/schedule.js';
import { wallText } from '../../../../src/kube/api/cron/wall-clock.js';
import { hasFormat } from '../../../../src/kube/api/formats.js';
import { findPattern, patternProblem } from '../../../../src/kube/api/pattern.js';
import { formatQuantity, parseQuantity, QuantityError } from '../../../../src/kube/api/quantity.js';
import { matchesFields, parseFieldSelector } from '../../../../src/kube/api/selectors/field-selector.js';
import { parseJsonPath, readJsonPath } from '../../../../src/kube/api/selectors/json-path.js';
import {
  matchesLabels,
  parseLabelSelector,
  printLabelSelector,
} from '../../../../src/kube/api/selectors/label-selector.js';
import { canonicalMicroTime } from '../../../../src/kube/api/time-text.js';
import { negotiate } from '../../../../src/kube/apiserver/http/negotiation.js';
import { parseRequestInfo } from '../../../../src/kube/apiserver/http/request-info.js';
import { isCidr, isSubrange, parseIpv4Range } from '../../../../src/kube/apiserver/kinds/ip.js';
import { decodeContinue } from '../../../../src/kube/apiserver/registry/continue-token.js';
import { stepsOf } from '../../../../src/kube/node/sim/sim-command.js';
import type { FuzzTarget } from '../target.js';
import type { Draw } from './draw.js';
import { declared, drawn } from './draw.js';

interface Syntax {
  /** Valid texts, cut into their tokens at `|`. */
  readonly samples: readonly string[];
  /** Returns whether the text is valid, or throws the declared error. */
  parse(text: string): boolean;
  readonly error?: new (...args: never[]) => Error;
}

/** A sample in which some tokens are replaced or repeated. */
function varied(draw: Draw, samples: readonly string[]): string {
  const tokens = (): string[] => draw.pick(samples).split('|');
  const other = () => (draw.oneIn(3) ? draw.text() : draw.pick(tokens()));
  return tokens()
    .map((token) => draw.long(draw.oneIn(12) ? other() : token))
    .join('');
}

/** The first byte of an input chooses the syntax. */
function textTarget(name: string, ...all: Syntax[]): FuzzTarget {
  return {
    name,
    inputs: drawn((draw) => {
      const i = draw.below(all.length);
      return String.fromCharCode(i) + varied(draw, all[i]!.samples);
    }),
    words: [...new Set(all.flatMap(({ samples }) => samples.flatMap((one) => one.split('|'))))],
    run(input) {
      const { parse, error } = all[(input[0] ?? 0) % all.length]!;
      try {
        return parse(input.toString('utf8', 1));
      } catch (err) {
        return error === undefined ? declared(err) : declared(err, error);
      }
    },
  };
}

const labels: Syntax = {
  samples: [
    'a|=|b|,|!|constructor',
    'a=b,|a.b/|c| |in| (|x,|y|)',
    'n|>|9|,|m|<|-1',
    'in| notin |(|)|,|a|!=|',
    'a|==|b',
  ],
  parse(text) {
    const selector = parseLabelSelector(text);
    matchesLabels(selector, { a: 'b', n: '10' });
    assert.deepEqual(parseLabelSelector(printLabelSelector(selector)), selector);
    return true;
  },
};

const fields: Syntax = {
  samples: ['metadata.name|=|a|\\,|b', 'a!=b,|constructor|==||\\\\|,|a|!=|\\='],
  parse: (text) => matchesFields(parseFieldSelector(text), { a: 'b' }) !== undefined,
};

const quantity: Syntax = {
  samples: ['1|0|.|5|Gi', '-|0|.|0|1|e|-|9', '+|9|223372036854775807|m', '1|E|9|9', '.|1|n', '8|Ei', '1|0|2|4|Ki'],
  error: QuantityError,
  parse(text) {
    const parsed = parseQuantity(text);
    assert.equal(parseQuantity(formatQuantity(parsed)).nanos, parsed.nanos);
    return true;
  },
};

const ZONES = [undefined, 'UTC', 'Europe/Berlin', 'Australia/Lord_Howe', 'America/Sao_Paulo', 'Pacific/Apia'];
const cron: Syntax = {
  samples: [
    '*,|*|/|5| |0|-|23| |?| |jan|-|dec| |1,|sun',
    '0 0 |29| |2| *',
    '30 |2| |31| |4| |*',
    '@every |1|h|30m|1.5s',
    '@|yearly',
  ],
  error: Error,
  parse(text) {
    const zone = ZONES[text.length % ZONES.length];
    const schedule = parseSchedule(text, zone);
    const now = Date.parse('2026-03-29T00:30:00Z');
    const [next, latest] = [schedule.next(now), schedule.latest(Date.parse('0001-01-01T00:00:00Z'), now)];
    assert((next ?? Infinity) > now && (latest ?? 0) <= now);
    wallText(next ?? now, zone);
    return true;
  },
};

const DOCUMENT = { a: [{ b: { toString: 1 } }, { b: 'c' }, [1]], long: new Array(150_000).fill(0) };
const jsonPath: Syntax = {
  samples: [
    '{|$|.a|[0]|.b|}',
    ".a|[?(|@.b| |==| |'c'|)]|.b",
    '.a[?(@.b|<|{"a":1}|)]',
    '.long|[*]',
    ".long|[1:]|['|a|\\.|']|.*",
  ],
  error: Error,
  parse: (text) => readJsonPath(parseJsonPath(text), DOCUMENT) !== undefined,
};

const time: Syntax = {
  samples: ['2024|-02-|29|T|23|:59:|59|.|1|Z', '0000|-01-01T00:00:00|+|24:00', '9999-12-31T23:59:59|-|23:59'],
  parse(text) {
    const canonical = canonicalMicroTime(text);
    if (canonical !== undefined) assert.equal(canonicalMicroTime(canonical), canonical);
    return canonical !== undefined;
  },
};

const range: Syntax = {
  samples: ['10.|0.|0.|0|/|8', '0.0.0.0|/|0', 'fe80|::|1|%a|/|128', '::ffff:|1.2.3.4|/|0|96'],
  parse(text) {
    parseIpv4Range(text);
    return (
      isCidr(text) && [isSubrange(text, '::/0'), isSubrange('::1/128', text), isSubrange('1.2.3.4/32', text)].length > 0
    );
  },
};

const continueToken: Syntax = {
  samples: ['{"v":|"meta.k8s.io/v1"|,"rv":|1|,"start":|"|a|/../|"|}', '{"v":|[|]|}', 'null'],
  parse: (text) => decodeContinue(Buffer.from(text).toString('base64url')) !== undefined,
};

const accept: Syntax = {
  samples: ['application/json|;as=Table|;g=meta.k8s.io|;v=|"|v1|"|,|*/*|;q=|0.5', 'a/b,| |application/yaml'],
  parse: (text) => negotiate(text, true, true) !== undefined,
};

const path: Syntax = {
  samples: ['/|api/v1|/watch|/namespaces|/a|/pods|/%41|/log|/|?|watch=1|&fieldSelector=|a%3Db', '/apis|/a|/v1|/b|%'],
  parse: (text) => parseRequestInfo('GET', text).isResource,
};

const pattern: Syntax = {
  samples: ['^|(|a|+|)|+|$', '(?i)|[a-z]|{1000}', 'a{1000}|\\pL|(?:|b|)|*?', '(?P<|constructor|>|.|)', '\\Q|(|\\E'],
  parse: (text) => [...findPattern(text, 'aab')].length >= 0 && patternProblem(text) === undefined,
};

const FORMATS = 'date-time date duration ipv4 ipv6 cidr byte hostname email mac uri uuid'.split(' ');
const format: Syntax = {
  samples: ['YWJj|YQ==', '1|h| |1s|2', 'a|a.|a-|@|b', 'http://|a|/|%', '1:|:|1|/8', '2026-01-01T00:00:00.|1|Z'],
  parse: (text) => FORMATS.filter((one) => hasFormat(text, one)).length > 0,
};

const simulatedCommand: Syntax = {
  samples: ['while| |true| |;| |do| |echo |a |"b"|;| |sleep |1|s|;| |done| ', 'true| && |exit |1|\n|#'],
  parse: (text) => stepsOf(['sh', '-c', text]) !== null,
};

export const textTargets: readonly FuzzTarget[] = [
  textTarget('kube-selectors', labels, fields),
  textTarget('kube-quantity', quantity),
  { ...textTarget('kube-cron', cron), quickInputs: 60 },
  textTarget('kube-texts', jsonPath, time, range, continueToken, accept, path, pattern, format, simulatedCommand),
];
