/** Questions to the authorizer: `authorizer.group('apps').resource('deployments').check('create').allowed()`. */
import { checkDnsLabel, checkDnsSubdomain } from '../../names.js';
import type { Attributes, UserInfo } from '../../request.js';
import type { CelMap, Value } from '../values.js';
import { Failure, Opaque } from '../values.js';
import type { Overload } from './overload.js';
import { fn } from './overload.js';

export interface Answer {
  readonly allowed: boolean;
  readonly reason: string;
  /** Why there is no decision; default: there is one. */
  readonly error?: string;
}
/** @throws what ends the evaluation until the answer is known */
export type Authorize = (attributes: Attributes) => Answer;

const PLACE = 'kubernetes.authorization.';
/** Two checks an expression are affordable. */
const CHECK_COST = 350_000;

export class AuthorizerValue extends Opaque implements CelMap {
  override readonly kind = `${PLACE}Authorizer`;
  readonly user: UserInfo;
  readonly ask: Authorize;
  readonly size = 1;
  readonly #resource: Partial<Attributes>;

  /** @param resource that the request is about */
  constructor(user: UserInfo, ask: Authorize, resource: Partial<Attributes> = {}) {
    super();
    this.user = user;
    this.ask = ask;
    this.#resource = resource;
  }
  keys(): readonly Value[] {
    return ['requestResource'];
  }
  get(name: Value): Value | undefined {
    return name === 'requestResource' ? new Check('ResourceCheck', this, this.#resource) : undefined;
  }
}

/** Question to the authorizer, as far as it is known. */
export class Check extends Opaque {
  readonly kind: string;
  readonly of: AuthorizerValue;
  readonly about: Partial<Attributes>;
  constructor(kind: 'PathCheck' | 'GroupCheck' | 'ResourceCheck', of: AuthorizerValue, about: Partial<Attributes>) {
    super();
    this.kind = PLACE + kind;
    this.of = of;
    this.about = about;
  }
}

class Decision extends Opaque {
  override readonly kind = `${PLACE}Decision`;
  readonly answer: Answer;
  constructor(answer: Answer) {
    super();
    this.answer = answer;
  }
}

function serviceAccount(of: AuthorizerValue, namespace: string, name: string): Value {
  if (checkDnsSubdomain(name).length > 0) return new Failure('Invalid service account name');
  if (checkDnsLabel(namespace).length > 0) return new Failure('Invalid service account namespace');
  const groups = ['system:serviceaccounts', `system:serviceaccounts:${namespace}`, 'system:authenticated'];
  return new AuthorizerValue(
    { username: `system:serviceaccount:${namespace}:${name}`, uid: '', groups, extra: {} },
    of.ask,
  );
}

function check({ of, about }: Check, verb: string): Value {
  const none = { group: '', version: '*', resource: '', subresource: '', namespace: '', name: '', path: '' };
  return new Decision(of.ask({ ...none, isResource: about.path === undefined, ...about, user: of.user, verb }));
}

/** Selectors narrow what a check is about; an answer without them holds for less. */
const unchanged = (resource: Check): Value => resource;
const field = (name: string) => (resource: Check, value: string) =>
  new Check('ResourceCheck', resource.of, { ...resource.about, [name]: value });
const named = (text: string): string => text.replace(/\b(?=[A-Z]\w+(Check|orizer|ision)\b)/g, PLACE);

export const authorizer: readonly Overload[][] = [
  fn(named('(Authorizer).path(string) PathCheck'), (of: AuthorizerValue, path: string) =>
    path.trim() === '' ? new Failure('path must not be empty') : new Check('PathCheck', of, { path }),
  ),
  fn(
    named('(Authorizer).group(string) GroupCheck'),
    (of: AuthorizerValue, group: string) => new Check('GroupCheck', of, { group }),
  ),
  fn(named('(Authorizer).serviceAccount(string, string) Authorizer'), serviceAccount),
  fn(named('(GroupCheck).resource(string) ResourceCheck'), ({ of, about }: Check, resource: string) =>
    resource.trim() === ''
      ? new Failure('resource must not be empty')
      : new Check('ResourceCheck', of, { ...about, resource }),
  ),
  ...['subresource', 'namespace', 'name'].map((name) =>
    fn(named(`(ResourceCheck).${name}(string) ResourceCheck`), field(name)),
  ),
  ...['fieldSelector', 'labelSelector'].map((name) =>
    fn(named(`(ResourceCheck).${name}(string) ResourceCheck`), unchanged),
  ),
  ...['PathCheck', 'ResourceCheck'].map((type) =>
    fn(named(`(${type}).check(string) Decision`), check, () => CHECK_COST),
  ),
  fn(named('(Decision).allowed() bool'), ({ answer }: Decision) => answer.allowed),
  fn(named('(Decision).reason() string'), ({ answer }: Decision) => answer.reason),
  fn(named('(Decision).errored() bool'), ({ answer }: Decision) => answer.error !== undefined),
  fn(named('(Decision).error() string'), ({ answer }: Decision) => answer.error ?? ''),
];
