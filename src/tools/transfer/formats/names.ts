/** The values of --format. They have a file of their own, because keelctl loads them at every start. */
export const FORMATS = ['jsonl', 'etcdctl', 'consul', 'json', 'yaml'] as const;
export type Format = (typeof FORMATS)[number];
