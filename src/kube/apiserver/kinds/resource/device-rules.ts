/** Rules that the kinds of resource.k8s.io share: names of drivers, pools and attributes, selectors, configuration. */
import type { DeviceClassConfiguration } from '../../../api/api-types.js';
import { jsonText } from '../../../api/encoding/whole-json.js';
import { isJsonObject } from '../../../api/json-value.js';
import {
  checkDnsLabel,
  checkDnsSubdomain,
  checkQualifiedName,
  LABEL_LENGTH_MAX,
  SUBDOMAIN_LENGTH_MAX,
} from '../../../api/names.js';
import type { Field } from '../field.js';
import type { Rule } from '../field-rules.js';
import { all, each, matches, struct } from '../field-rules.js';

export const GROUP = 'resource.k8s.io';
/** Most items of most lists. */
export const ITEMS_MAX = 32;
const IDENTIFIER_BYTES_MAX = 32;
const JSON_BYTES_MAX = 10 * 1024;

type Text = Rule<string | undefined>;
type List<I> = Rule<readonly I[] | undefined>;

export const LABEL = matches(checkDnsLabel);

export const bytesAtMost =
  (most: number): Text =>
  (text) => {
    if (Buffer.byteLength(text.value ?? '') > most) text.tooLong(most);
  };

/** The items of a list that is too long are not looked at. */
export const list =
  <I>(most: number, rule: Rule<I>): List<I> =>
  (items) =>
    (items.value?.length ?? 0) > most ? items.atMost(most) : each(rule)(items);

/** Rule of a list whose items differ. @param keyOf the part in which they do */
export const set =
  <I>(most: number, rule: Rule<I>, keyOf: (item: I) => unknown = (item) => item): List<I> =>
  (items) => {
    const seen = new Set();
    list(
      most,
      all<I>(rule, (item) => item.once(seen, keyOf(item.value))),
    )(items);
  };

export const byName = ({ name }: { name: string }): string => name;

/** Requires a struct, and applies its rule. */
export const present =
  <V>(rule: Rule<V | undefined>): Rule<V | undefined> =>
  (field) =>
    field.value === undefined ? field.required() : rule(field);

export function validateDriver(name: Field<string | undefined>): void {
  if (!name.value) return name.required();
  bytesAtMost(LABEL_LENGTH_MAX)(name);
  name.matches((text) => checkDnsSubdomain(text.toLowerCase()));
}

export function validatePool(name: Field<string | undefined>): void {
  if (!name.value) return name.required();
  bytesAtMost(SUBDOMAIN_LENGTH_MAX)(name);
  for (const part of name.value.split('/')) name.with(part).matches(checkDnsSubdomain);
}

/** Validates the name of an attribute or capacity: `memory`, `gpu.example.com/memory`. */
export function validateAttributeName(name: Field<string>): void {
  const parts = name.value.split('/');
  if (parts.length > 2) return;
  const id = name.with(parts.pop() as string);
  if (parts[0] === '') name.invalid('the domain must not be empty', '');
  else if (parts.length > 0) validateDriver(name.with(parts[0]));
  if (id.value === '' && parts.length > 0) return id.invalid('the name must not be empty');
  bytesAtMost(IDENTIFIER_BYTES_MAX)(id);
  if (/^[A-Za-z_]\w*$/.test(id.value)) return;
  id.invalid(
    "a valid C identifier must start with alphabetic character or '_', followed by a string of alphanumeric characters or '_' (e.g. 'my_name',  or 'MY_NAME',  or 'MyName', regex used for validation is '[A-Za-z_][A-Za-z0-9_]*')",
  );
}

/** Validates data that only a driver reads. */
export function validateOpaque(data: Field<unknown>): void {
  if (data.value === undefined || data.value === null) data.required();
  else if (Buffer.byteLength(jsonText(data.value)) > JSON_BYTES_MAX) data.tooLong(JSON_BYTES_MAX);
  else if (!isJsonObject(data.value)) data.invalid('must be a valid JSON object', '<value omitted>');
}

export const OPAQUE: Rule<DeviceClassConfiguration['opaque']> = present(
  struct({ driver: validateDriver, parameters: validateOpaque }),
);

const BINDING_CONDITIONS = list<string>(4, matches(checkQualifiedName));

/** Validates the conditions that a scheduler waits for before it binds a pod, and those at which it gives up. */
export function validateBinding(
  holder: Field<{ bindingConditions?: string[]; bindingFailureConditions?: string[] }>,
): void {
  const [good, bad] = [holder.at('bindingConditions'), holder.at('bindingFailureConditions')];
  for (const conditions of [good, bad]) {
    BINDING_CONDITIONS(conditions);
    const seen = new Set();
    for (const condition of conditions.items()) condition.once(seen);
  }
  const awaited = new Set(good.value);
  for (const condition of bad.items()) {
    if (awaited.has(condition.value))
      condition.invalid('bindingFailureConditions must not overlap with bindingConditions');
  }
  if (bad.value && !good.value) good.invalid('bindingConditions are required to use bindingFailureConditions');
  if (good.value && !bad.value) bad.invalid('bindingFailureConditions are required to use bindingConditions');
}

export const TAINT_EFFECTS = ['NoExecute', 'NoSchedule', 'None'];

/** Removes fields of features that are off by default, as a cluster does. */
export function drop<T extends object>(holders: readonly (T | undefined)[] = [], ...names: (keyof T)[]): void {
  for (const holder of holders) for (const name of names) delete holder?.[name];
}
