/** Runs Helm on the chart. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { devNull, tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { findProgram, REPO_ROOT } from '../../support/programs/binaries.js';

export const CHART = join(REPO_ROOT, 'deploy/helm/keel');
/** A chart of our own that is shaped like Bitnami's. */
export const ETCD_CHART = join(REPO_ROOT, 'test/testdata/helm/etcd');

/** Gives Helm the values as a file, in which it reads numbers differently from those of `--set`. */
export async function helm(args: readonly string[], values?: object, kubeconfig = devNull): Promise<string> {
  const env = { KUBECONFIG: kubeconfig, HOME: temporaryFolder() };
  const argv = values ? [...args, '--values=-'] : args;
  const running = promisify(execFile)(findProgram('helm') as string, argv, { env, maxBuffer: 256 * 1024 * 1024 });
  running.child.stdin?.end(JSON.stringify(values));
  return (await running).stdout;
}

export async function kubectl(args: readonly string[], kubeconfig: string, input?: string): Promise<string> {
  const env = { KUBECONFIG: kubeconfig, HOME: temporaryFolder() };
  const running = promisify(execFile)(findProgram('kubectl') as string, args, { env, maxBuffer: 256 * 1024 * 1024 });
  running.child.stdin?.end(input);
  return (await running).stdout;
}

/** Parses Helm's output. An object that occurs several times is returned once. */
export function objectsIn(manifest: string): any[] {
  const documents = manifest.split(/^---\n# Source: .*\n/m).map((text) => text.trim());
  return [...new Set(documents)].filter(Boolean).map((text) => parse(text));
}

export function temporaryFolder(): string {
  const dir = mkdtempSync(join(tmpdir(), 'keel-helm-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

/** Writes a chart that has one template, and Keel's packaged chart under each alias. @returns its folder */
export async function parentChart(aliases: readonly string[], template = ''): Promise<string> {
  const dir = temporaryFolder();
  const dependencies = aliases.map((alias) => ({ name: 'keel', version: '*', alias }));
  writeFileSync(
    join(dir, 'Chart.yaml'),
    JSON.stringify({ apiVersion: 'v2', name: 'shop', version: '1.0.0', dependencies }),
  );
  mkdirSync(join(dir, 'templates'));
  writeFileSync(join(dir, 'templates/own.yaml'), template);
  await helm(['package', CHART, '--destination', join(dir, 'charts')]);
  return dir;
}
