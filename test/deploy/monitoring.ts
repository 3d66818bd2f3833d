import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { REPO_ROOT } from '../support/programs/binaries.js';

export const ALERTS_FILE = join(REPO_ROOT, 'deploy/monitoring/alerts.yaml');

export interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly annotations: { readonly runbook_url: string };
}

export const RULES: Rule[] = parse(readFileSync(ALERTS_FILE, 'utf8')).groups[0].rules;

const dashboard = JSON.parse(readFileSync(join(REPO_ROOT, 'deploy/monitoring/dashboard.json'), 'utf8'));

/** The dashboard's queries, with its variables filled in as Grafana would. */
export function dashboardQueries(job: string): string[] {
  const targets: { expr: string }[] = dashboard.panels.flatMap((panel: { targets: unknown }) => panel.targets);
  return targets.map(({ expr }) => expr.replaceAll('$job', job).replaceAll('$__rate_interval', '1m'));
}
