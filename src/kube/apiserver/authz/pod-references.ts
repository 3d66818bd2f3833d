/** Finds the objects that pods and volumes refer to. Sources: core/v1 PodSpec and PersistentVolumeSpec. */
export interface Reference {
  readonly plural: 'secrets' | 'configmaps';
  readonly name: string;
  /** Set only by volumes; empty: the namespace of the pod or claim. */
  readonly namespace: string;
}

/**
 * Fields that refer to an object. Secrets that only controllers read (`controllerPublishSecretRef`) are left out: nodes
 * do not need them.
 */
const PLURALS: Readonly<Record<string, Reference['plural']>> = {
  azureFile: 'secrets',
  imagePullSecrets: 'secrets',
  nodeExpandSecretRef: 'secrets',
  nodePublishSecretRef: 'secrets',
  nodeStageSecretRef: 'secrets',
  secret: 'secrets',
  secretKeyRef: 'secrets',
  secretRef: 'secrets',
  configMap: 'configmaps',
  configMapKeyRef: 'configmaps',
  configMapRef: 'configmaps',
};

/** Finds references to Secrets and ConfigMaps anywhere in a spec. */
export function* referencesIn(value: unknown, field = ''): Generator<Reference> {
  if (typeof value !== 'object' || value === null) return;
  if (Array.isArray(value)) {
    for (const item of value) yield* referencesIn(item, field);
    return;
  }
  const { name, secretName, namespace, secretNamespace } = value as Record<string, unknown>;
  const plural = Object.hasOwn(PLURALS, field) ? PLURALS[field] : undefined;
  const named = name ?? secretName;
  if (plural !== undefined && typeof named === 'string' && named !== '') {
    yield { plural, name: named, namespace: String(namespace ?? secretNamespace ?? '') };
  }
  for (const [key, inner] of Object.entries(value)) yield* referencesIn(inner, key);
}
