/** Public interface: a Kubernetes API server on an etcd v3, as a value. */
export { joinCommand } from './join-command.js';
export {
  type AuthorizationMode,
  KubeConfigError,
  type KubeOptions,
  type LeaseTiming,
  type RunningKube,
} from './options.js';
export { startKube } from './start-kube.js';
export { openStorePki, type StorePki } from './store-pki.js';
