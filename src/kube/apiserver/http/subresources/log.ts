/** pods/log. Source: core/v1 PodLogOptions. */
import type { Writable } from 'node:stream';
import { badRequest, internalError } from '../../../api/api-error.js';
import type { Pod } from '../../../api/api-types.js';
import type { FieldError } from '../../../api/field-error.js';
import { forbiddenField, invalid, invalidObject } from '../../../api/field-error.js';
import type { RequestInfo } from '../../../api/request.js';
import type { Exchange } from '../exchange.js';
import { KubeletStreams } from '../kubelets/kubelet-streams.js';
import { integerOf } from '../list-query.js';
import type { AgentLogQuery } from '../node-agents.js';
import type { ServerParts } from '../parts.js';
import { isTrue } from '../request-info.js';
import { respondText } from '../respond.js';
import { openOutput } from '../streaming/message-output.js';
import { streamProtocolOf } from '../streaming/stream-protocol.js';
import type { NodeAccess } from './pod-agent.js';
import { agentOf } from './pod-agent.js';
import { containerOf } from './pod-container.js';
import type { SubresourceHandler } from './subresource.js';

/** Unsent bytes at which a client is too slow to follow. */
const BEHIND_BYTES_MAX = 16 * 1024 * 1024;
/** Subprotocols of a WebSocket. */
const BASE64 = 'base64.binary.k8s.io';
const SUBPROTOCOLS = ['', 'binary.k8s.io', BASE64];

export function logHandler(parts: ServerParts, nodes: NodeAccess): SubresourceHandler {
  return async (exchange, kind) => {
    const { info } = exchange;
    const asked = readQuery(info, parts.now());
    const pod = (await parts.resources.of(kind).get(info.namespace, info.name)) as Pod;
    const container = containerOf(pod, info.query.get('container'));
    const query = { ...asked, container };
    // An unscheduled pod has an empty log, not an error.
    if (!pod.spec.nodeName) return respondText(exchange, 200, '');
    const agent = await agentOf(parts, nodes, pod, exchange);
    if (agent instanceof KubeletStreams) {
      const isInsecure = isTrue(info.query.get('insecureSkipTLSVerifyBackend'));
      return agent.log(container, kubeletQuery(info.query, query), isInsecure, () => openLog(exchange));
    }
    mustHaveRun(pod, container, query.previous);
    await send(exchange, query, (onLine, signal) => agent.logs(pod, query, onLine, signal), nodes.agents.closing);
  };
}

interface LogQuery extends AgentLogQuery {
  readonly timestamps: boolean;
  readonly limitBytes: number;
}

/** @throws ApiError 400, 422 */
function readQuery({ query, name: pod }: RequestInfo, now: number): Omit<LogQuery, 'container'> {
  const flag = (name: string): boolean => ['true', '1'].includes(query.get(name) ?? '');
  const errors: FieldError[] = [];
  const number = (name: string, least: 0 | 1): number | undefined => {
    const value = integerOf(query, name);
    if (value === undefined || value >= least) return value;
    errors.push(invalid(name, value, least === 0 ? 'must be greater than or equal to 0' : 'must be greater than 0'));
    return undefined;
  };
  const tailLines = number('tailLines', 0);
  const limitBytes = number('limitBytes', 1) ?? Number.POSITIVE_INFINITY;
  const time = query.get('sinceTime');
  if (time !== null && query.has('sinceSeconds')) {
    errors.push(forbiddenField('[]', 'at most one of `sinceTime` or `sinceSeconds` may be specified'));
  }
  const seconds = number('sinceSeconds', 1);
  if (errors.length > 0) throw invalidObject('', 'PodLogOptions', pod, errors);
  const since = seconds === undefined ? (time === null ? undefined : Date.parse(time)) : now - seconds * 1000;
  if (Number.isNaN(since)) throw badRequest(`sinceTime: ${JSON.stringify(time)} is no time`);
  return {
    previous: flag('previous'),
    follow: flag('follow'),
    timestamps: flag('timestamps'),
    limitBytes,
    ...(tailLines === undefined ? {} : { tailLines }),
    ...(since === undefined ? {} : { since }),
  };
}

/** @throws ApiError 400 */
function mustHaveRun(pod: Pod, container: string, previous: boolean): void {
  const name = pod.metadata.name ?? '';
  const { containerStatuses = [], initContainerStatuses = [], ephemeralContainerStatuses = [] } = pod.status;
  const status = [...containerStatuses, ...initContainerStatuses, ...ephemeralContainerStatuses].find(
    (one) => one.name === container,
  );
  const before = status?.lastState.terminated;
  if (previous) {
    if (before !== undefined) return;
    throw badRequest(`previous terminated container "${container}" in pod "${name}" not found`);
  }
  if (status?.state.running !== undefined || status?.state.terminated !== undefined || before !== undefined) return;
  const reason = status?.state.waiting?.reason ?? 'ContainerCreating';
  const wants = ['ErrImagePull', 'ImagePullBackOff', 'ErrImageNeverPull', 'InvalidImageName'].includes(reason)
    ? `trying and failing to pull image`
    : `waiting to start: ${reason}`;
  throw badRequest(`container "${container}" in pod "${name}" is ${wants}`);
}

/** The kubelet gets the client's own numbers and times, which were checked above. */
function kubeletQuery(sent: URLSearchParams, query: LogQuery): URLSearchParams {
  const flags = (['follow', 'previous', 'timestamps'] as const).filter((name) => query[name]);
  const values = ['limitBytes', 'sinceSeconds', 'sinceTime', 'tailLines'].filter((name) => sent.get(name));
  return new URLSearchParams(
    Object.fromEntries([...flags.map((name) => [name, 'true']), ...values.map((name) => [name, sent.get(name)])]),
  );
}

function openLog(exchange: Exchange): Writable {
  return openOutput(exchange, { 'Content-Type': 'text/plain' }, () => {
    const protocol = streamProtocolOf(exchange, 'sec-websocket-protocol', SUBPROTOCOLS);
    return { protocol, form: protocol === BASE64 ? 'base64' : 'binary' };
  });
}

type Reader = (onLine: (line: { at: number; text: string }) => void, signal: AbortSignal) => Promise<void>;

async function send(exchange: Exchange, query: LogQuery, read: Reader, closing: AbortSignal): Promise<void> {
  const { response } = exchange;
  const ending = new AbortController();
  const end = (): void => ending.abort();
  response.once('close', end);
  closing.addEventListener('abort', end, { once: true });
  if (closing.aborted || response.destroyed) end();
  let left = query.limitBytes;
  let output: Writable | undefined;
  const begin = (): Writable => (output ??= openLog(exchange));
  try {
    if (query.follow) begin().once('close', end);
    await read(({ at, text }) => {
      if (ending.signal.aborted) return;
      const to = begin();
      let bytes = Buffer.from(`${query.timestamps ? `${nanoTime(at)} ` : ''}${text}\n`);
      if (bytes.length > left) bytes = bytes.subarray(0, left);
      left -= bytes.length;
      to.write(bytes);
      if (left <= 0 || to.writableLength > BEHIND_BYTES_MAX) end();
    }, ending.signal);
  } catch (err) {
    // Clients that follow would retry for ever after an error, so their stream just ends.
    if (output === undefined) throw internalError((err as Error).message);
  } finally {
    response.off('close', end);
    closing.removeEventListener('abort', end);
  }
  begin().end();
}

/** RFC 3339 with nine decimals. */
function nanoTime(ms: number): string {
  return new Date(ms).toISOString().replace('Z', '000000Z');
}
