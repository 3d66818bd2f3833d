/** Gives each pod a service account, mounts a volume with its token, and holds the pod to the account's Secrets. */

import { randomInt } from 'node:crypto';
import { trimEnd } from '../../../base/util/text/trim-end.js';
import { forbidden } from '../../api/api-error.js';
import type { Container, ServiceAccount } from '../../api/api-types.js';
import { checkPathSegment } from '../../api/names.js';
import type { KubeObject } from '../../api/object.js';
import type { ObjectReader } from '../kinds/kind.js';
import type { AdmissionPlugin, AdmissionRequest } from '../rest/admission.js';
import { containersOf, initContainersOf, isMirror, isPod } from './pod.js';
import type { SecretUsers } from './pod-secrets.js';
import { credentialOfMirror, unlistedSecret } from './pod-secrets.js';

const DEFAULT_ACCOUNT = 'default';
const MOUNT_PATH = '/var/run/secrets/kubernetes.io/serviceaccount';
const VOLUME_PREFIX = 'kube-api-access-';
const SUFFIX_ALPHABET = 'bcdfghjklmnpqrstvwxz2456789';
/** Lifetime in seconds. The odd number marks it as a default, not a user's choice, for the TokenRequest handler. */
const TOKEN_SECONDS = 3607;
const PODS = { group: '', plural: 'pods' };

export interface ServiceAccountOptions {
  readonly cached: ObjectReader;
  readonly live: ObjectReader;
  /** Returns random characters that end the volume's name. */
  readonly suffix?: (characters: number) => string;
  readonly sleep?: (ms: number) => Promise<void>;
}

export class ServiceAccountPlugin implements AdmissionPlugin {
  readonly name = 'ServiceAccount';
  readonly #options: ServiceAccountOptions;

  constructor(options: ServiceAccountOptions) {
    this.#options = options;
  }

  async admit(request: AdmissionRequest): Promise<void> {
    const { object: pod, namespace, operation } = request;
    if (!isPod(request) || operation !== 'CREATE' || pod === null || isMirror(pod)) return;
    pod.spec ??= {};
    pod.spec.serviceAccountName ||= DEFAULT_ACCOUNT;
    pod.spec.serviceAccount = pod.spec.serviceAccountName;
    const account = await this.#find(request, pod, namespace);
    if (pod.spec.automountServiceAccountToken ?? account.automountServiceAccountToken ?? true) this.#mount(pod);
    const pull: unknown[] = account.imagePullSecrets ?? [];
    if ((pod.spec.imagePullSecrets ?? []).length === 0 && pull.length > 0) {
      pod.spec.imagePullSecrets = structuredClone(pull);
    }
  }

  async validate(request: AdmissionRequest): Promise<void> {
    const { object: pod, operation, subresource } = request;
    if (pod === null || !isPod({ ...request, subresource: '' })) return;
    let why: string | undefined;
    if (operation === 'CREATE' && subresource === '') {
      why = isMirror(pod) ? credentialOfMirror(pod.spec) : await this.#objection(request, pod, pod.spec);
    } else if (operation === 'UPDATE' && subresource === 'ephemeralcontainers') {
      why = await this.#objection(request, pod, { ephemeralContainers: pod.spec.ephemeralContainers });
    }
    if (why !== undefined) throw forbidden(PODS, request.name, why);
  }

  /** Looks the account up again, since a webhook may have changed it after `admit`. */
  async #objection(request: AdmissionRequest, pod: KubeObject, parts: SecretUsers): Promise<string | undefined> {
    const { namespace, name } = request;
    if (!pod.spec.serviceAccountName) return `no service account specified for pod ${namespace}/${name}`;
    return unlistedSecret(parts, (await this.#find(request, pod, namespace)) as ServiceAccount);
  }

  /** Finds the pod's service account. In a new namespace `default` may not exist yet, so it is waited for. */
  async #find(request: AdmissionRequest, pod: KubeObject, namespace: string): Promise<KubeObject> {
    const { cached, live, sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms)) } = this.#options;
    const name: string = pod.spec.serviceAccountName;
    const known = await cached.get('', 'serviceaccounts', namespace, name);
    if (known !== null) return known;
    for (let attempt = name === DEFAULT_ACCOUNT ? 10 : 1; attempt > 0; attempt--) {
      const account = await live.get('', 'serviceaccounts', namespace, name);
      if (account !== null) return account;
      if (attempt > 1) await sleep(100);
    }
    const [quoted, faults] = [JSON.stringify(name), checkPathSegment(name).join(' ')];
    const why = faults ? `invalid resource name ${quoted}: [${faults}]` : `serviceaccount ${quoted} not found`;
    throw forbidden(PODS, request.name, `error looking up service account ${namespace}/${name}: ${why}`);
  }

  #mount(pod: KubeObject): void {
    const volumes: { name: string; projected?: unknown }[] = (pod.spec.volumes ??= []);
    let volume = volumes.find(({ name, projected }) => name.startsWith(VOLUME_PREFIX) && projected !== undefined);
    const lacking = [...initContainersOf(pod), ...containersOf(pod)].filter((container) => !hasToken(container));
    if (lacking.length > 0 && volume === undefined) volumes.push((volume = this.#volume()));
    for (const container of lacking) {
      container.volumeMounts ??= [];
      container.volumeMounts.push({ name: volume!.name, readOnly: true, mountPath: MOUNT_PATH });
    }
    if (volumes.length === 0) delete pod.spec.volumes;
  }

  #volume() {
    const suffix = this.#options.suffix ?? randomSuffix;
    return {
      name: `${VOLUME_PREFIX}${suffix(5)}`,
      projected: {
        defaultMode: 0o644,
        sources: [
          { serviceAccountToken: { expirationSeconds: TOKEN_SECONDS, path: 'token' } },
          { configMap: { name: 'kube-root-ca.crt', items: [{ key: 'ca.crt', path: 'ca.crt' }] } },
          {
            downwardAPI: {
              items: [{ path: 'namespace', fieldRef: { apiVersion: 'v1', fieldPath: 'metadata.namespace' } }],
            },
          },
        ],
      },
    };
  }
}

function hasToken({ volumeMounts }: Container): boolean {
  return (volumeMounts ?? []).some(({ mountPath }) => trimEnd(mountPath, '/') === MOUNT_PATH);
}

function randomSuffix(characters: number): string {
  let text = '';
  for (let i = 0; i < characters; i++) text += SUFFIX_ALPHABET[randomInt(SUFFIX_ALPHABET.length)];
  return text;
}
