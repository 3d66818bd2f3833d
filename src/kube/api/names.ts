/**
 * Rules for names, label keys and label values (RFC 1123, RFC 1035). Checks return error texts of Kubernetes, or an
 * empty list.
 */
import type { FieldError } from './field-error.js';
import { invalid } from './field-error.js';

/** Rule for the names of a kind, also for generated ones. */
export type NameRule = 'dns-subdomain' | 'dns-label' | 'dns-1035-label' | 'path-segment';

const LABEL_FORM = '[a-z0-9]([-a-z0-9]*[a-z0-9])?';
const SUBDOMAIN_FORM = `${LABEL_FORM}(\\.${LABEL_FORM})*`;
const QUALIFIED_FORM = '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]';
const SEARCH_LABEL_FORM = '_?[a-z0-9]([-_a-z0-9]*[a-z0-9])?';

const SUBDOMAIN = new RegExp(`^${SUBDOMAIN_FORM}$`);
const QUALIFIED = new RegExp(`^${QUALIFIED_FORM}$`);

export const SUBDOMAIN_LENGTH_MAX = 253;
export const LABEL_LENGTH_MAX = 63;
const ANNOTATIONS_BYTES_MAX = 256 * 1024;

function formError(text: string, form: string, ...examples: string[]): string {
  const list = examples.map((e) => `'${e}'`).join(' or ');
  return `${text} (e.g. ${list.replaceAll(' or ', ',  or ')}, regex used for validation is '${form}')`;
}

function lengthError(most: number): string {
  return `must be no more than ${most} characters`;
}

/** Makes the check of a text's form and length. @param rule told of other forms, with examples of this one */
function formCheck(form: string, lengthMax: number, rule: string, ...examples: string[]) {
  const right = new RegExp(`^${form}$`);
  return (text: string): string[] => {
    const errors = text.length > lengthMax ? [lengthError(lengthMax)] : [];
    if (!right.test(text)) errors.push(formError(rule, form, ...examples));
    return errors;
  };
}

const checkLabelForm = formCheck(
  LABEL_FORM,
  LABEL_LENGTH_MAX,
  "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and must start and end with an alphanumeric character",
  'my-name',
  '123-abc',
);

export function checkDnsLabel(text: string): string[] {
  if (!text.includes('.') || !SUBDOMAIN.test(text)) return checkLabelForm(text);
  return [...(text.length > LABEL_LENGTH_MAX ? [lengthError(LABEL_LENGTH_MAX)] : []), 'must not contain dots'];
}

export const checkDnsSubdomain = formCheck(
  SUBDOMAIN_FORM,
  SUBDOMAIN_LENGTH_MAX,
  "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or '.', and must start and end with an alphanumeric character",
  'example.com',
);

/** Domain that resolvers append to names. Parts may contain `_`. */
export const checkSearchDomain = formCheck(
  `${SEARCH_LABEL_FORM}(\\.${SEARCH_LABEL_FORM})*`,
  SUBDOMAIN_LENGTH_MAX,
  "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '_', '-' or '.', and must start and end with an alphanumeric character",
  'example.com',
);

export const checkDns1035Label = formCheck(
  '[a-z]([-a-z0-9]*[a-z0-9])?',
  LABEL_LENGTH_MAX,
  "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an alphabetic character, and end with an alphanumeric character",
  'my-name',
  'abc-123',
);

/** Checks a host name with at least one dot. It may end with a dot. */
export function checkDomain(text: string): string[] {
  const name = text.replace(/\.$/, '');
  const errors = checkDnsSubdomain(name);
  if (errors.length > 0) return errors;
  if (!name.includes('.')) return ['should be a domain with at least two segments separated by dots'];
  return name.split('.').flatMap(checkDnsLabel);
}

/** Checks `*.example.com`. */
export function checkWildcardSubdomain(text: string): string[] {
  if (/^\*\./.test(text) && SUBDOMAIN.test(text.slice(2)) && text.length <= SUBDOMAIN_LENGTH_MAX) return [];
  const rule =
    "a wildcard DNS-1123 subdomain must start with '*.', followed by a valid DNS subdomain, which must consist of lower case alphanumeric characters, '-' or '.' and end with an alphanumeric character";
  return [formError(rule, `\\*\\.${SUBDOMAIN_FORM}`, '*.example.com')];
}

export function checkPathSegment(text: string): string[] {
  if (text === '.' || text === '..') return [`may not be '${text}'`];
  return ['/', '%'].filter((c) => text.includes(c)).map((c) => `may not contain '${c}'`);
}

/** Checks the key of a label or annotation, or a finalizer: `example.com/name`. */
export function checkQualifiedName(text: string): string[] {
  const rule =
    "name part must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character";
  const parts = text.split('/');
  if (parts.length > 2) {
    const whole = rule.replace('name part', 'a qualified name');
    return [
      `${formError(whole, QUALIFIED_FORM, 'MyName', 'my.name', '123-abc')} with an optional DNS subdomain prefix and '/' (e.g. 'example.com/MyName')`,
    ];
  }
  const errors: string[] = [];
  const name = parts[parts.length - 1] as string;
  if (parts.length === 2) {
    const prefix = parts[0] as string;
    if (prefix === '') errors.push('prefix part must be non-empty');
    else errors.push(...checkDnsSubdomain(prefix).map((e) => `prefix part ${e}`));
  }
  if (name === '') errors.push('name part must be non-empty');
  else if (name.length > LABEL_LENGTH_MAX) errors.push(`name part ${lengthError(LABEL_LENGTH_MAX)}`);
  if (!QUALIFIED.test(name)) errors.push(formError(rule, QUALIFIED_FORM, 'MyName', 'my.name', '123-abc'));
  return errors;
}

export const checkLabelValue = formCheck(
  `(${QUALIFIED_FORM})?`,
  LABEL_LENGTH_MAX,
  "a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character",
  'MyValue',
  'my_value',
  '12345',
);

const NAME_CHECKS: Readonly<Record<NameRule, (name: string) => string[]>> = {
  'dns-subdomain': checkDnsSubdomain,
  'dns-label': checkDnsLabel,
  'dns-1035-label': checkDns1035Label,
  'path-segment': checkPathSegment,
};

/** @param prefix the name is a generateName, whose end may be cut or extended */
export function checkName(rule: NameRule, name: string, prefix = false): string[] {
  return NAME_CHECKS[rule](prefix && name.endsWith('-') ? `${name.slice(0, -1)}a` : name);
}

/** @param field path of the labels, such as `metadata.labels` */
export function validateLabels(labels: Readonly<Record<string, string>> | undefined, field: string): FieldError[] {
  const errors: FieldError[] = [];
  for (const [key, value] of Object.entries(labels ?? {})) {
    for (const e of checkQualifiedName(key)) errors.push(invalid(field, key, e));
    for (const e of checkLabelValue(value)) errors.push(invalid(field, value, e));
  }
  return errors;
}

/** @param field path of the annotations, such as `metadata.annotations` */
export function validateAnnotations(
  annotations: Readonly<Record<string, string>> | undefined,
  field: string,
): FieldError[] {
  const errors: FieldError[] = [];
  let bytes = 0;
  for (const [key, value] of Object.entries(annotations ?? {})) {
    for (const e of checkQualifiedName(key.toLowerCase())) errors.push(invalid(field, key, e));
    bytes += Buffer.byteLength(key) + Buffer.byteLength(value);
  }
  if (bytes > ANNOTATIONS_BYTES_MAX) {
    errors.push({
      type: 'FieldValueTooLong',
      field,
      message: `Too long: may not be more than ${ANNOTATIONS_BYTES_MAX} bytes`,
    });
  }
  return errors;
}
