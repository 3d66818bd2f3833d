/**
 * The retention that `keel init` and the chart write beside --adaptive-compaction. Keel 0.6.0 ignores that setting in a file or a
 * variable, and keeps this hour. The unusual spelling tells it from a user's own retention, which replaces the setting even if it is 1h.
 */
export const FALLBACK_RETENTION = '0h60m';
