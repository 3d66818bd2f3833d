import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { ApiClient, Gvr, ResourceClient } from '../../../../src/kube/kit/api.js';
import { ApiStatusError } from '../../../../src/kube/kit/api-status-error.js';
import { HttpResource } from '../../../../src/kube/kit/http-resource.js';
import type { Answer } from '../../../../src/kube/kit/http-response.js';
import { refusal } from '../../../../src/kube/kit/http-response.js';
import type { Request } from './api-server.js';

export interface Link {
  send(request: Request): Promise<Answer>;
  watch?(request: Request, onLine: (line: string) => void, signal: AbortSignal): Promise<void>;
}

/** Discovery shows only what scenarios can create. Otherwise the garbage collector would start 60 informers in each run. */
const GROUPS = /^(apps|batch|policy|discovery.k8s.io|example.com)$/;
const UNUSED = /^(events|limitranges|podtemplates|secrets|replicationcontrollers)$/;

export function clientOf(link: Link, actor: string): ApiClient {
  const transport = {
    async call(method: string, path: string, body?: unknown, contentType?: string) {
      const response = await link.send({ actor, method, path, body: JSON.stringify(body), contentType });
      if (response.status >= 300) throw refusal(response);
      return JSON.parse(response.body);
    },
    stream: (path: string, onLine: (line: string) => void, signal: AbortSignal) =>
      link.watch!({ actor, method: 'GET', path }, onLine, signal),
  };
  return {
    resource: (gvr: Gvr) => new HttpResource(transport, gvr) as never,
    async raw(method, path) {
      const response = await link.send({ actor, method, path });
      const body: { groups?: { name: string }[]; resources?: { name: string }[] } = JSON.parse(response.body);
      if (body.groups) body.groups = body.groups.filter(({ name }) => GROUPS.test(name));
      if (body.resources) body.resources = body.resources.filter(({ name }) => !UNUSED.test(name));
      return { status: response.status, body };
    },
    close() {},
  };
}

export function pluralOf(kind: string): string {
  if (kind === 'Endpoints') return 'endpoints';
  return kind.toLowerCase() + (kind.endsWith('s') ? 'es' : 's');
}

export function resourceOf(client: ApiClient, { apiVersion, kind }: KubeObject): ResourceClient {
  const [version, group = ''] = apiVersion.split('/').reverse();
  return client.resource({ group, version: version!, plural: pluralOf(kind) });
}

export function create(client: ApiClient, object: KubeObject): Promise<KubeObject> {
  return resourceOf(client, object).create(object.metadata.namespace ?? '', object);
}

/** Ignores the rejection of a request whose object exists already, is gone, or is being deleted with its namespace or CRD. */
export function ignoreTooLate(error: unknown): void {
  if (!(error instanceof ApiStatusError && [403, 404, 405, 409].includes(error.code))) throw error;
}
