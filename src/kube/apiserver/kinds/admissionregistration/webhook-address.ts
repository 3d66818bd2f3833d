/** Checks that webhook configurations, policies and definitions share: addresses of webhooks, names of kinds. */

import { parseGoUrl } from '../../../../base/go/net-url.js';
import type { WebhookClientConfig } from '../../../api/api-types.js';
import { checkDns1035Label, checkDnsSubdomain } from '../../../api/names.js';
import type { Field } from '../field.js';
import { validatePort } from '../field-rules.js';

const REVIEW_VERSIONS = ['v1', 'v1beta1'];

/** Checks the name of a resource or version, and lists all that is wrong as one error. */
export function checkName(name: string): string[] {
  const wrong = checkDns1035Label(name);
  return wrong.length === 0 ? [] : [wrong.join(',')];
}

export function checkKind(kind: string): string[] {
  return checkName(kind.toLowerCase()).map((e) => `may have mixed case, but should otherwise match: ${e}`);
}

/** Validates the address: a URL or a Service. */
export function validateClientConfig(config: Field<WebhookClientConfig>): void {
  const { url, service } = config.value;
  if ((url === undefined) === (service === undefined))
    return config.required('exactly one of url or service is required');
  if (url !== undefined) return validateUrl(config.at('url'), url);
  const at = config.at('service');
  // A cluster reports each of these two under the name of the other.
  at.at('namespace').named('name').mandatory();
  at.at('name').named('namespace').mandatory();
  validatePort(at.at('port'), 'port is not valid: ');
  at.at('path').optional(checkPath);
}

function checkPath(path: string): string[] {
  if (path === '/') return [];
  const segments = path.slice(1).replace(/\/$/, '').split('/');
  return [
    ...(path.startsWith('/') ? [] : ["must start with a '/'"]),
    ...segments.flatMap((segment, i) =>
      segment === ''
        ? [`segment[${i}] may not be empty`]
        : checkDnsSubdomain(segment).map((why) => `segment[${i}]: ${why}`),
    ),
  ];
}

function validateUrl(field: Field<string | undefined>, text: string): void {
  const form = '; desired format: https://host[/path]';
  const url = parseGoUrl(text);
  if (typeof url === 'string') return field.required(`url must be a valid URL: ${url}${form}`);
  if (url.scheme !== 'https') field.invalid(`'https' is the only allowed URL scheme${form}`, url.scheme);
  if (url.host === '') field.invalid(`host must be specified${form}`, '');
  if (url.user !== undefined) field.invalid('user information is not permitted in the URL', url.user);
  if (url.fragment) field.invalid('fragments are not permitted in the URL', url.fragment);
  if (url.query) field.invalid('query parameters are not permitted in the URL', url.query);
}

export function validateReviewVersions(versions: Field<string[]>, missing?: string): void {
  const known = REVIEW_VERSIONS.join(', ');
  versions.notEmpty(missing);
  const seen = new Set<string>();
  for (const version of versions.items()) {
    if (seen.has(version.value)) version.invalid('duplicate version');
    else version.matches(checkDns1035Label);
    seen.add(version.value);
  }
  if (seen.size > 0 && !REVIEW_VERSIONS.some((version) => seen.has(version))) {
    versions.invalid(`must include at least one of ${known}`);
  }
}
