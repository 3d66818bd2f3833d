/** Checks the flags of admission, and finds the Services that webhooks name. */

import { ApiError } from '../api/api-error.js';
import type { ServiceResolver } from '../apiserver/admission/index.js';
import { ADMISSION_PLUGINS } from '../apiserver/admission/index.js';
import type { ServiceAddresses, TargetDialer } from '../apiserver/http/index.js';
import type { KubeOptions } from './options.js';
import { KubeConfigError } from './options.js';

/** @throws KubeConfigError for an unknown plug-in */
export function checkPlugins({ enableAdmission = [], disableAdmission = [] }: KubeOptions): void {
  for (const [flag, names] of Object.entries({ enable: enableAdmission, disable: disableAdmission })) {
    const unknown = names.find((name) => !ADMISSION_PLUGINS.includes(name));
    if (unknown === undefined) continue;
    throw new KubeConfigError(
      `--${flag}-admission-plugins: ${JSON.stringify(unknown)} is unknown; there are ${ADMISSION_PLUGINS.join(', ')}`,
    );
  }
}

export function webhookServices(addresses: ServiceAddresses, dialer: TargetDialer): ServiceResolver {
  return {
    async resolve(namespace, name, port) {
      try {
        return await addresses.any(namespace, name, String(port));
      } catch (err) {
        if (err instanceof ApiError) return null;
        throw err;
      }
    },
    url: (host, port) => dialer.url(host, port),
  };
}
