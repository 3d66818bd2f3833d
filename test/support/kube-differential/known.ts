/** Differences from kube-apiserver that are there on purpose. */

export interface Known {
  /** Matches `Kind step => class: detail`, a line of the report. */
  readonly line: RegExp;
  readonly reason: string;
}

export const KNOWN: readonly Known[] = [
  {
    line: /=> (accepts: 0 |code: .*, not 0 )/,
    reason: 'kube-apiserver panics and drops the connection; Keel answers.',
  },
];
