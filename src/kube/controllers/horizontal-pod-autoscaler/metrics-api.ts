/** Reads metrics of pods and other objects from metrics.k8s.io, custom.metrics.k8s.io and external.metrics.k8s.io. */

import { parseDurationMs } from '../../../base/go/duration.js';
import { getOwn } from '../../../base/util/objects/own.js';
import type { MetricIdentifier } from '../../api/api-types.js';
import type { Loose } from '../../api/object.js';
import { parseApiVersion, qualifiedResource } from '../../api/object.js';
import { parseQuantity, quantityMillis } from '../../api/quantity.js';
import { labelSelectorOf, printLabelSelector } from '../../api/selectors/label-selector.js';
import { discoverKind, versionsOf } from '../../kit/discovery.js';
import type { ApiClient } from '../../kit/index.js';
import { ApiStatusError, POD_METRICS } from '../../kit/index.js';
import type { Sample } from './replicas.js';

const CUSTOM = 'custom.metrics.k8s.io';
const EXTERNAL = 'external.metrics.k8s.io';
/** Default if the response does not contain the window. */
const WINDOW_MS = 60_000;

const millisOf = (text: unknown): number => Number(quantityMillis(parseQuantity(String(text))));

/** Returns the selector as text; '' selects all series. */
function selectorText({ selector }: MetricIdentifier): string {
  return selector ? printLabelSelector(labelSelectorOf(selector)) : '';
}

/**
 * Reads the usage of each pod. Pods without a value for each of their containers are left out.
 * @param container absent: the sum of all containers
 * @throws Error worded as in Kubernetes
 */
export async function resourceSamples(
  client: ApiClient,
  namespace: string,
  labelSelector: string,
  resource: string,
  container: string | undefined,
): Promise<Map<string, Sample>> {
  const items = await client
    .resource(POD_METRICS)
    .list(namespace, { labelSelector })
    .then((list) => list.items, fail('resource', 'get pods.metrics.k8s.io'));
  if (items.length === 0) throw new Error('no metrics returned from resource metrics API');
  const samples = new Map<string, Sample>();
  for (const { metadata, timestamp, window, containers = [] } of items) {
    const counted = container === undefined ? containers : containers.filter((one) => one.name === container);
    if (container !== undefined && counted.length === 0) {
      throw new Error(`container ${container} not present in metrics for pod ${namespace}/${metadata.name}`);
    }
    if (counted.length === 0 || counted.some((one) => getOwn(one.usage, resource) === undefined)) continue;
    const value = counted.reduce((sum, one) => sum + millisOf(getOwn(one.usage, resource)), 0);
    samples.set(metadata.name ?? '', {
      value,
      at: Date.parse(timestamp),
      windowMs: Number(parseDurationMs(String(window))) || 0,
    });
  }
  return samples;
}

/** Reads a custom metric of each pod. */
export async function podSamples(
  client: ApiClient,
  namespace: string,
  labelSelector: string,
  metric: MetricIdentifier,
): Promise<Map<string, Sample>> {
  const items = await customValues(client, `namespaces/${namespace}/pods/*`, metric, labelSelector);
  if (items.length === 0) throw new Error('no metrics returned from custom metrics API');
  return new Map(
    items.map(({ describedObject, timestamp, windowSeconds, value }) => {
      const windowMs = typeof windowSeconds === 'number' ? windowSeconds * 1000 : WINDOW_MS;
      return [describedObject.name, { value: millisOf(value), at: Date.parse(timestamp), windowMs }];
    }),
  );
}

/** Reads a custom metric of one object, in thousandths. @param object describedObject of the metric's source */
export async function objectValue(
  client: ApiClient,
  namespace: string,
  object: { readonly apiVersion?: string; readonly kind: string; readonly name: string },
  metric: MetricIdentifier,
): Promise<number> {
  const { group } = parseApiVersion(object.apiVersion ?? 'v1');
  const found = await discoverKind(client, group, object.kind);
  if (found === undefined) throw new Error(`no matches for kind "${object.kind}" in group "${group}"`);
  const within = found.namespaced ? `namespaces/${namespace}/` : '';
  const resource = qualifiedResource(group, found.gvr.plural);
  const [first] = await customValues(client, `${within}${resource}/${object.name}`, metric, '');
  if (first === undefined) throw new Error('no metrics returned from custom metrics API');
  return millisOf(first.value);
}

async function customValues(
  client: ApiClient,
  of: string,
  metric: MetricIdentifier,
  labelSelector: string,
): Promise<Loose[]> {
  const [version] = await versionsOf(client, CUSTOM).catch(fail('custom', `get ${CUSTOM}`));
  if (version === undefined) {
    throw new Error(`unable to fetch metrics from custom metrics API: no custom metrics API (${CUSTOM}) registered`);
  }
  const path = `/apis/${version}/${of}/${encodeURIComponent(metric.name)}`;
  const query = queryText({ labelSelector, metricLabelSelector: selectorText(metric) });
  return items(client, 'custom', `${path}${query}`, `get ${metric.name}.${CUSTOM}`);
}

/** Reads an external metric, in thousandths: the sum of all its series. */
export async function externalValue(client: ApiClient, namespace: string, metric: MetricIdentifier): Promise<number> {
  const path = `/apis/${EXTERNAL}/v1beta1/namespaces/${namespace}/${encodeURIComponent(metric.name)}`;
  const query = queryText({ labelSelector: selectorText(metric) });
  const values = await items(client, 'external', `${path}${query}`, `get ${metric.name}.${EXTERNAL}`);
  if (values.length === 0) throw new Error('no metrics returned from external metrics API');
  return values.reduce((sum, one) => sum + millisOf(one.value), 0);
}

function queryText(query: Readonly<Record<string, string>>): string {
  const given = Object.entries(query).filter(([, value]) => value !== '');
  return given.length === 0 ? '' : `?${new URLSearchParams(given)}`;
}

async function items(client: ApiClient, api: string, path: string, request: string): Promise<Loose[]> {
  const { status, body } = await client.raw('GET', path).catch(fail(api, request));
  if (status === 200) return (body as { items?: Loose[] } | null)?.items ?? [];
  const message = (body as { message?: unknown } | null)?.message;
  return fail(api, request)(new ApiStatusError(status, '', typeof message === 'string' ? message : ''));
}

/** Returns a function that rethrows errors with their context. A missing API is worded as kubectl does. */
function fail(api: string, request: string): (err: Error) => never {
  return (err) => {
    const isUnserved = err instanceof ApiStatusError && err.code === 404 && err.details?.name === undefined;
    const why = isUnserved ? `the server could not find the requested resource (${request})` : err.message;
    throw new Error(`unable to fetch metrics from ${api} metrics API: ${why}`);
  };
}
