import type { Container, Pod } from '../../api/api-types.js';
import { RuntimeError } from '../runtime/runtime.js';

/** @param imageUser undefined if it is not known @throws RuntimeError CreateContainerConfigError */
export function checkNonRoot({ metadata, spec }: Pod, container: Container, imageUser?: number): void {
  const { runAsNonRoot, runAsUser } = { ...spec.securityContext, ...container.securityContext };
  if (runAsNonRoot !== true || (runAsUser ?? imageUser) !== 0) return;
  const what =
    runAsUser === 0
      ? "container's runAsUser breaks non-root policy"
      : 'container has runAsNonRoot and image will run as root';
  throw new RuntimeError(
    'CreateContainerConfigError',
    `${what} (pod: "${metadata.name}_${metadata.namespace}(${metadata.uid})", container: ${container.name})`,
  );
}
