/**
 * `node scripts/page-shots.mjs [--etcd PATH] [--only store,sweep,kube] [DIR] [dark]`: retakes the pictures in docs/ from the running product.
 * They show a local cluster whose leader is cut off, the benchmark's curve, and simulated nodes with a few pods.
 * The script needs a build, and chromium on PATH or in CHROMIUM. The curve takes about five minutes, and needs a quiet machine.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { parseArgs, promisify } from 'node:util';
import { chromium } from 'playwright-core';
import { root } from './ensure.mjs';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { etcd: { type: 'string' }, only: { type: 'string', default: 'store,sweep,kube' } },
});
const only = values.only.split(',');
if (only.includes('sweep') && values.etcd === undefined) {
  throw new Error('the curve compares Keel with etcd; give --etcd PATH, or --only store,kube');
}
const [out = join(root, 'docs'), colorScheme = 'light'] = positionals;
const keel = join(root, 'dist', 'cli', 'keel.js');
const folder = mkdtempSync(join(tmpdir(), 'keel-shots-'));
const args = ['--disable-gpu', '--no-first-run', '--disable-background-networking', '--disable-component-update'];
const paths = (process.env.PATH ?? '').split(delimiter).map((place) => join(place, 'chromium'));
const executablePath = process.env.CHROMIUM ?? paths.find((path) => existsSync(path)) ?? 'chromium';
const browser = await chromium.launch({ executablePath, args });
try {
  if (only.includes('store')) await shootStore(join(out, 'store', 'page.png'));
  if (only.includes('sweep')) await shootSweep(join(out, 'store', 'sweep.png'));
  if (only.includes('kube')) await shootKube(join(out, 'kubernetes', 'page.png'));
} finally {
  await browser.close();
  rmSync(folder, { recursive: true, force: true });
}

async function shootStore(file) {
  const ports = await freePorts(6);
  const url = (i) => `http://127.0.0.1:${ports[i]}`;
  const members = ['infra1', 'infra2', 'infra3'].map((name, i) => {
    return { name, listenClientUrls: url(2 * i), listenPeerUrls: url(2 * i + 1) };
  });
  const config = join(folder, 'cluster.config.json');
  writeFileSync(config, JSON.stringify({ dataDir: 'data', members }));
  let called = 0;
  const call = async (path, request) => {
    const response = await fetch(`${url(2 * called)}/v3/${path}`, { method: 'POST', body: JSON.stringify(request) });
    if (!response.ok) throw new Error(await response.text());
  };
  const put = (key, value) => call('kv/put', { key: bytes(key), value: bytes(value) });
  await whileRunning(['cluster', 'up', '--config', config], 'leader infra', async (line) => {
    // The writer and the page use a follower, so that both stay with the quorum.
    called = members.findIndex(({ name }) => !line.includes(`leader ${name}`));
    for (let i = 0; i < 12; i++) await put(`/shop/orders/${1000 + i}`, `{"customer":"Tom","total":${12 + i * 3}.5}`);
    for (const [name, value] of Object.entries({ apples: '120', pears: '80', plums: '45' })) {
      await put(`/shop/stock/${name}`, value);
    }
    await put('/shop/config/opening-hours', '{"from":"08:00","to":"19:30"}');
    for (const service of ['web', 'payments']) await put(`/services/${service}/10.0.0.7:8080`, '{"zone":"north"}');
    await put('/services/web/10.0.0.8:8080', '{"zone":"south"}');

    const page = await browser.newPage({ viewport: { width: 1100, height: 700 }, colorScheme });
    await page.goto(`${url(2 * called)}/ui/#below=/shop/`);
    await page.getByText('live').waitFor();
    await page.getByRole('treeitem', { name: '/shop/' }).click();
    await page.getByRole('treeitem', { name: 'orders/' }).waitFor();

    // The timeline shows an election under a steady writer, whose puts may fail meanwhile.
    const writer = setInterval(
      () => put('/services/web/10.0.0.8:8080', '{"zone":"south"}').catch(() => {}),
      100,
    ).unref();
    await sleep(30_000);
    await run('cluster', 'cut', 'leader', '--config', config);
    await sleep(24_000);
    clearInterval(writer);
    for (let i = 0; i < 4; i++) await put('/shop/stock/apples', String(120 - 7 * i));
    await put('/shop/orders/1012', '{"customer":"Ines","total":18.4}');
    await call('kv/deleterange', { key: bytes('/shop/orders/1003') });
    await page.getByText('deleted').waitFor();
    await page.getByText(/\d ms/).first().waitFor();
    await page.screenshot({ path: file });
  });
}

async function shootSweep(file) {
  const report = join(folder, 'report.html');
  await run('bench', '--sweep', '--duration', '8s', '--etcd', values.etcd, '--report', report);
  const page = await browser.newPage({ viewport: { width: 900, height: 700 } });
  await page.goto(pathToFileURL(report).href);
  await page.locator('figure').first().screenshot({ path: file, style: 'figure { padding: 0 1rem 1rem }' });
}

async function shootKube(file) {
  const token = 'a-token-for-pictures';
  const tokens = join(folder, 'tokens.csv');
  writeFileSync(tokens, `${token},ann,1,"system:masters"\n`);
  const flags = ['--data-dir', join(folder, 'kube'), '--secure-port', '0', '--nodes', '3', '--token-auth-file', tokens];
  await whileRunning(['kube', ...flags], 'Kubernetes API at', async (line) => {
    const [url] = /https:\S+(?=,)/.exec(line);
    const page = await browser.newPage({
      viewport: { width: 1100, height: 480 },
      colorScheme,
      ignoreHTTPSErrors: true,
    });
    const deploy = async (name, replicas, image, more = {}) => {
      const labels = { app: name };
      const template = { metadata: { labels }, spec: { containers: [{ name, image, ...more }] } };
      const data = { metadata: { name }, spec: { replicas, selector: { matchLabels: labels }, template } };
      const headers = { Authorization: `Bearer ${token}` };
      const answer = await page.request.post(`${url}/apis/apps/v1/namespaces/default/deployments`, { headers, data });
      if (!answer.ok()) throw new Error(await answer.text());
    };
    await deploy('web', 3, 'web:2.1');
    await deploy('payments', 2, 'payments:1.8');
    await deploy('mailer', 1, 'mailer:missing');
    await deploy('importer', 1, 'importer:crash');
    await deploy('reports', 1, 'reports:1.0', { resources: { requests: { memory: '900Gi' } } });
    await page.goto(`${url}/ui/`);
    await page.getByLabel('Token').fill(token);
    await page.getByRole('button', { name: 'Log in' }).click();
    await page.getByText('3 of 8 pods do not run').waitFor();
    await page.getByText('after 20s').waitFor({ timeout: 60_000 });
    await page.mouse.move(0, 0);
    await page.screenshot({ path: file });
    await page.setViewportSize({ width: 390, height: 700 });
    if (out !== join(root, 'docs')) await page.screenshot({ path: file.replace('.png', '-narrow.png') });
  });
}

function run(...command) {
  return promisify(execFile)(process.execPath, [keel, ...command]);
}

/** Runs a command of keel for as long as `task` takes, which begins at the line that has this text. */
async function whileRunning(command, text, task) {
  const program = spawn(process.execPath, [keel, ...command], {
    stdio: ['ignore', 'pipe', 2],
  });
  const exited = once(program, 'exit');
  try {
    for await (const line of createInterface({ input: program.stdout })) {
      if (!line.includes(text)) continue;
      program.stdout.resume();
      return await task(line);
    }
  } finally {
    program.kill('SIGINT');
    await exited;
  }
}

function bytes(text) {
  return Buffer.from(text).toString('base64');
}

async function freePorts(count) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const free = servers.map((server) => server.address().port);
  await Promise.all(servers.map((server) => new Promise((done) => server.close(done))));
  return free;
}
