import { spawn } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../network/ports.js';
import { findProgram, missingProgram } from '../programs/binaries.js';
import type { Cluster } from '../servers/cluster.js';
import { withParentDeathSignal } from '../servers/member-process.js';
import type { Layout } from './layouts.js';

/** Starts the layout's proxy, if it has one. Go's client waits until it listens. @returns the endpoints for the program */
export async function startRoute(cluster: Cluster, { route, endpoints }: Layout) {
  const [own, dead] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
  const targets = endpoints.map((name) => (name === 'dead' ? dead : cluster.member(name).endpoint));
  if (route === 'direct') return { endpoints: targets, close: () => {} };

  const folder = mkdtempSync(join(cluster.dir, `${route}-`));
  const name = route.startsWith('nginx') ? 'nginx' : 'etcd-3.7';
  const program = findProgram(name);
  if (program === undefined) throw new Error(missingProgram(name));
  let args = [route, 'start', `--listen-addr=${own}`, `--endpoints=${targets.join()}`];
  if (route === 'grpc-proxy') args.push(`--advertise-client-url=${own}`);
  if (name === 'nginx') {
    writeFileSync(join(folder, 'nginx.conf'), nginxConfig(own, targets, route === 'nginx-keepalive'));
    args = ['-p', folder, '-c', 'nginx.conf', '-e', 'error.log'];
  }
  const child = spawn(...withParentDeathSignal(program, args), { cwd: folder, stdio: 'ignore' });
  return { endpoints: [own], close: () => void child.kill('SIGKILL') };
}

function nginxConfig(own: string, targets: readonly string[], keepsAlive: boolean): string {
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`);
  return `daemon off;
master_process off;
pid nginx.pid;
events {}
http {
  access_log off;
  ${temporary.join(' ')}
  upstream members {
    ${targets.map((target) => `server ${target};`).join(' ')}
    ${keepsAlive ? 'keepalive 8;' : ''}
  }
  server {
    listen ${own} http2;
    location / {
      grpc_pass grpc://members;
      grpc_read_timeout 1h;
      client_body_timeout 1h;
    }
  }
}
`;
}
