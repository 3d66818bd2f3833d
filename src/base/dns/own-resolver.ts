import { usesTrick } from '../util/runtime/tricks.js';
import { NodeNames } from './node-names.js';

let OwnNames: typeof NodeNames | undefined;

/** Lets this process look names up without `dns.lookup`. Only Keel's own programs call it, with `Names`, before anything else. */
export function useOwnResolver(names: typeof NodeNames): void {
  OwnNames = names;
}

/** Makes the resolver of a client. */
export function clientNames(): NodeNames {
  return new (OwnNames ?? NodeNames)();
}

/** False in a pod of `keel kube`, where only `dns.lookup` knows the names of the cluster. */
export function usesOwnResolver(): boolean {
  return OwnNames !== undefined && usesTrick('own-dns') && !process.env.KEEL_POD_IP;
}
