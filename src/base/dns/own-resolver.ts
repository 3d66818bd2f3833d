import { usesTrick } from '../util/runtime/tricks.js';

let isOwnProgram = false;

/** Lets this process look names up without `dns.lookup`. Only Keel's own programs call it, before anything else. */
export function useOwnResolver(): void {
  isOwnProgram = true;
}

/** False in a pod of `keel kube`, where only `dns.lookup` knows the names of the cluster. */
export function usesOwnResolver(): boolean {
  return isOwnProgram && usesTrick('own-dns') && !process.env.KEEL_POD_IP;
}
