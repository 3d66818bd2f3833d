/** Ingresses of our class: the backend of a request, the certificate of a host, and the problems of a rule. */
import type { IncomingMessage } from 'node:http';
import type { SecureContext } from 'node:tls';
import type { KeyAndCertificate } from '../../../../base/pki/certificate.js';
import type { Ingress, IngressClass, Pod, Secret } from '../../../api/api-types.js';
import type { ControllerContext, Informer } from '../../../kit/index.js';
import { INGRESS_CLASSES, INGRESSES, PODS, SECRETS } from '../../../kit/index.js';
import { ServiceTable } from '../service-table.js';
import type { BackendResult } from './backend-finder.js';
import { BackendFinder } from './backend-finder.js';
import { Certificates, secretsOf } from './certificates.js';
import { isOurs } from './ingress-class.js';
import { hostOf, oldestFirst, pathOf, RouteTable, resourcesOf, targetsOf } from './route-table.js';

export interface Problem {
  /** `ServiceNotFound` */
  readonly reason: string;
  readonly message: string;
}

const BY_USE = 'ingress-use';

export class IngressRules {
  readonly ingresses: Informer<Ingress>;
  readonly #classes: Informer<IngressClass>;
  readonly #secrets: Informer<Secret>;
  readonly #pods: Informer<Pod>;
  readonly #services: ServiceTable;
  readonly #finder: BackendFinder;
  readonly #certificates: Certificates;
  readonly #ends: (() => void)[];
  /** Built on demand after a change. */
  #routes: RouteTable | undefined;

  constructor({ informers }: ControllerContext, make: (host: string) => KeyAndCertificate) {
    this.ingresses = informers.of(INGRESSES);
    this.#classes = informers.of(INGRESS_CLASSES);
    this.#secrets = informers.of(SECRETS);
    this.#services = new ServiceTable(informers);
    this.#pods = informers.of(PODS);
    this.#finder = new BackendFinder(this.#services, this.#pods);
    this.#certificates = new Certificates(this.#secrets, make);
    this.ingresses.addIndex(BY_USE, (ingress) => [
      ...targetsOf(ingress).map((one) => `service ${one.namespace}/${one.service}`),
      ...secretsOf(ingress).map((key) => `secret ${key}`),
    ]);
    const changed = (): void => {
      this.#routes = undefined;
    };
    const handler = { add: changed, update: changed, delete: changed };
    this.#ends = [this.ingresses.onChange(handler), this.#classes.onChange(handler)];
  }

  async whenSynced(): Promise<void> {
    const all = [this.ingresses, this.#classes, this.#secrets, this.#pods, this.#services];
    await Promise.all(all.map((one) => one.whenSynced()));
  }

  /** @returns undefined if no rule matches */
  find({ headers, url = '/' }: IncomingMessage): BackendResult | undefined {
    const target = this.#table().find(hostOf(headers.host ?? ''), pathOf(url));
    return target && this.#finder.find(target);
  }

  /** @param host in lower case */
  contextFor(host: string): SecureContext {
    const routes = this.#table();
    return this.#certificates.contextFor(host, routes.hasHost(host));
  }

  isOurs(ingress: Ingress): boolean {
    return isOurs(ingress, this.#classes.list());
  }

  problemsOf(ingress: Ingress): Problem[] {
    const found: Problem[] = [];
    for (const target of targetsOf(ingress)) {
      const places = this.#finder.find(target);
      if ('reason' in places) found.push(places);
    }
    for (const key of secretsOf(ingress)) {
      const message = this.#certificates.problemOf(key);
      if (message !== undefined) found.push({ reason: 'SecretNotUsable', message });
    }
    for (const name of resourcesOf(ingress)) {
      found.push({ reason: 'BackendNotSupported', message: `${name}: only Services can be backends` });
    }
    for (const clash of this.#table().clashes) {
      if (clash.ingress === ingress) found.push({ reason: 'RuleIgnored', message: clash.message });
    }
    return found;
  }

  /** Calls when an Ingress changes, or an object that it refers to. @returns a function that ends it */
  onChange(onIngress: (ingress: Ingress) => void): () => void {
    const usersOf = (use: string): void => this.ingresses.byIndex(BY_USE, use).forEach((one) => void onIngress(one));
    const ofSecret = ({ metadata }: Secret): void => usersOf(`secret ${metadata.namespace}/${metadata.name}`);
    const ofClass = (): void => this.ingresses.list().forEach((one) => void onIngress(one));
    const ends = [
      this.ingresses.onChange({ add: onIngress, update: (_, next) => onIngress(next) }),
      this.#classes.onChange({ add: ofClass, update: ofClass, delete: ofClass }),
      this.#secrets.onChange({ add: ofSecret, update: (_, next) => ofSecret(next), delete: ofSecret }),
      this.#services.onChange((key) => usersOf(`service ${key}`)),
    ];
    return () => ends.forEach((end) => void end());
  }

  stop(): void {
    this.#finder.stop();
    for (const end of this.#ends) end();
  }

  #table(): RouteTable {
    if (this.#routes === undefined) {
      const ours = this.ingresses.list().filter((one) => this.isOurs(one));
      ours.sort(oldestFirst);
      this.#routes = new RouteTable(ours);
      this.#certificates.update(ours);
    }
    return this.#routes;
  }
}
