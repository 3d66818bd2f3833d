/**
 * The retention that `keel init` and the chart write beside --adaptive-compaction. It applies where that setting is off.
 * The unusual spelling tells it from a user's own retention, which replaces the setting even if it is 1h.
 */
export const FALLBACK_RETENTION = '0h60m';
