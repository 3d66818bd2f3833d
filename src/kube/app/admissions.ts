/** Checks the flags of admission, and finds the Services that webhooks name. */

import { ApiError } from '../api/api-error.js';
import type { ServiceResolver } from '../apiserver/admission/index.js';
import { ADMISSION_PLUGINS } from '../apiserver/admission/index.js';
import { SIGNER_PLUGINS } from '../apiserver/authz/index.js';
import type { ServiceAddresses, TargetDialer } from '../apiserver/http/index.js';
import type { KubeOptions } from './options.js';
import { KubeConfigError } from './options.js';

/** Plug-ins of kube-apiserver that would refuse nothing more here, or that it runs by default. */
const IDLE_PLUGINS = ['AlwaysAdmit', 'NamespaceExists', 'PodGroupProtection', 'NodeDeclaredFeatureValidator'];
/** Plug-ins of kube-apiserver that Keel lacks, so that they can only be disabled. */
const MISSING_PLUGINS = [
  'AlwaysDeny',
  'AlwaysPullImages',
  'DenyServiceExternalIPs',
  'EventRateLimit',
  'ExtendedResourceToleration',
  'ImagePolicyWebhook',
  'LimitPodHardAntiAffinityTopology',
  'NamespaceAutoProvision',
  'PodNodeSelector',
  'PodTolerationRestriction',
];

/** @throws KubeConfigError for a plug-in that is unknown, or that is to be enabled and is missing */
export function checkPlugins({ enableAdmission = [], disableAdmission = [], log }: KubeOptions): void {
  const served = [...ADMISSION_PLUGINS, ...SIGNER_PLUGINS];
  for (const [flag, names] of Object.entries({ enable: enableAdmission, disable: disableAdmission })) {
    for (const name of names.filter((one) => !served.includes(one))) {
      const isMissing = MISSING_PLUGINS.includes(name);
      if (IDLE_PLUGINS.includes(name) || (isMissing && flag === 'disable')) {
        log.warn(`--${flag}-admission-plugins=${name} has no effect here: Keel does not have this plug-in`);
        continue;
      }
      const fault = `${JSON.stringify(name)} is ${isMissing ? 'not supported' : 'unknown'}`;
      throw new KubeConfigError(`--${flag}-admission-plugins: ${fault}; there are ${served.join(', ')}`);
    }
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
