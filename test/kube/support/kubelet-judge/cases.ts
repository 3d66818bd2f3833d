/** The pods of test/testdata/kubelet/, which a real kubelet and Keel's nodes are given alike. */
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import { IMAGE } from '../hosts/host-cluster.js';

export interface Case {
  readonly name: string;
  /** Fields of the pod's only container. Every container sleeps for a day unless it has a `command`. */
  readonly container?: object;
  readonly spec?: { readonly containers?: readonly object[]; readonly initContainers?: readonly object[] };
  readonly metadata?: object;
  /** The pod gets its node from a Binding, as from a scheduler. Other pods name their node. */
  readonly isBoundLater?: boolean;
  /** A pod that runs on the node before this one comes. */
  readonly neighbour?: Pick<Case, 'container'>;
  /** Reasons of events that come or not, depending on timing. */
  readonly ignoredEvents?: readonly string[];
  /** A change in the first round, as soon as the pod is ready. The outcome then says whether the pod is initialized. */
  readonly firstChange?: Change;
  readonly change?: Change;
  /** The outcome lists every status of the pod's first container since the change. That container begins with WEB_IMAGE. */
  readonly showsSteps?: boolean;
}

export interface Change {
  /** A strategic merge patch of the pod. */
  readonly patch?: object;
  readonly subresource?: string;
  readonly createConfigMap?: string;
  /** A finalizer keeps the deleted pod, so that its last status can be read. */
  readonly delete?: boolean;
}

/** Numbers for the words that stand for ports in the tables. */
export type Ports = Readonly<Record<'WEB_PORT' | 'HOST_PORT' | 'CLOSED_PORT', number>>;

export const DATA = new URL('../../../testdata/kubelet/', import.meta.url);

/** The image that answers HTTP at WEB_PORT. */
export const WEB_IMAGE = 'images.test/web:1';
/** Further names of the image with busybox, which nodes have from the start. */
export const LOADED_IMAGES = [
  'images.test/busybox:2',
  'images.test/loaded:1',
  'images.test/pinned@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef',
  'docker.io/library/app:latest',
  'docker.io/team/group/app:1',
  'images.test:5000/app:v1.2_3-RC',
  'Images.Test/app:1',
  'images.test/my__app/a--b.c:1',
];
/** Names under which a real node can pull an image, from a registry on its own host. */
export const PUSHED_IMAGES = ['localhost:5000/app:1', 'localhost:5000/tool:latest'];

/** KEEL_TEST_PODS=later-life.yaml selects the cases of one file. */
export const ONLY_FILE = process.env.KEEL_TEST_PODS;

export function readCases(ports: Ports): Case[] {
  return (ONLY_FILE ? [ONLY_FILE] : ['pods.yaml', 'changes.yaml', 'later-life.yaml']).flatMap((file) => {
    const text = readFileSync(new URL(file, DATA), 'utf8');
    const subjects: Record<string, Record<string, Case>> = parse(
      text.replace(/\b[A-Z]+_PORT\b/g, (word) => String(ports[word as keyof Ports])),
    );
    return Object.values(subjects).flatMap((cases) => Object.entries(cases).map(([name, one]) => ({ ...one, name })));
  });
}

export function podOf({ name, container, spec = {}, metadata, isBoundLater, change }: Case, node: string): KubeObject {
  const { containers = [{ name: 'c', ...container }], initContainers = [] } = spec;
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, ...(change?.delete && { finalizers: ['example.com/keep'] }), ...metadata },
    spec: {
      ...(isBoundLater ? { schedulerName: 'by-hand' } : { nodeName: node }),
      terminationGracePeriodSeconds: 1,
      tolerations: [{ key: 'no-execute', operator: 'Exists' }],
      ...spec,
      containers: containers.map(withDefaults),
      initContainers: initContainers.map(withDefaults),
    },
  };
}

function withDefaults(container: object): object {
  const fields = Object.entries(container).map(([key, value]) => [
    key,
    // On a busy machine a probe needs more than the default second.
    key.endsWith('Probe') ? { periodSeconds: 4, timeoutSeconds: 60, ...value } : value,
  ]);
  return { image: IMAGE, command: ['sleep', '86400'], ...Object.fromEntries(fields) };
}
