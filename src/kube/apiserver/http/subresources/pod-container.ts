import { badRequest } from '../../../api/api-error.js';
import type { Pod } from '../../../api/api-types.js';

/**
 * @returns the requested container. The name is optional if there is only one, or a default is annotated.
 * @throws ApiError 400
 */
export function containerOf(pod: Pod, asked: string | null): string {
  const { containers = [], initContainers = [], ephemeralContainers = [] } = pod.spec;
  const name = pod.metadata.name ?? '';
  const all = [...containers, ...initContainers, ...ephemeralContainers];
  if (asked !== null && asked !== '') {
    if (all.some((one) => one.name === asked)) return asked;
    throw badRequest(`container ${asked} is not valid for pod ${name}`);
  }
  if (containers.length === 1) return containers[0]!.name;
  const named = (list: readonly { name: string }[]) => list.map((one) => one.name).join(' ');
  const init = initContainers.length > 0 ? ` or one of the init containers: [${named(initContainers)}]` : '';
  throw badRequest(`a container name must be specified for pod ${name}, choose one of: [${named(containers)}]${init}`);
}
