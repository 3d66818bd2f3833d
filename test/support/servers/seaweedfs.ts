/** A real S3 server. It starts only inside `describeIsolated` or on a test host, where the AWS SDK cannot dial its default addresses. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CreateBucketCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { isIsolated } from '../network/isolated.js';
import { findProgram } from '../programs/binaries.js';
import { untilPasses } from '../time/until.js';

/** The namespace is new, so all of SeaweedFS's default ports are free. */
export const S3_PORT = 8333;
export const BUCKET = 'backups';
export const ACCESS_KEY = 'test-access-key';
export const SECRET_KEY = 'test-secret-key';

/**
 * SeaweedFS's parts talk through sockets in /tmp that are named after their ports, so two servers would use each other's. This
 * script gives the server its folder as /tmp. It opens the program first, which may itself lie below /tmp.
 */
const WITH_OWN_TMP = 'exec 3<"$0" && mount --bind . /tmp && cd /tmp && exec /proc/self/fd/3 "$@"';

export interface Seaweedfs {
  /** The variables with which a program reaches `s3://backups/`. */
  readonly env: Record<string, string>;
  put(key: string, bytes: Buffer): Promise<void>;
  stop(): Promise<void>;
}

/** Writes the server's settings into its folder. @returns the arguments of `unshare` that start the server in that folder */
export function prepareSeaweedfs(dir: string, address: string): string[] {
  const credentials = [{ accessKey: ACCESS_KEY, secretKey: SECRET_KEY }];
  const identities = [{ name: 'test', credentials, actions: ['Admin', 'Read', 'Write', 'List'] }];
  writeFileSync(join(dir, 's3.json'), JSON.stringify({ identities }));
  const flags = ['-dir=.', `-ip=${address}`, '-s3', '-s3.config=s3.json', '-master.telemetry=false'];
  const small = ['-master.volumeSizeLimitMB=1024', '-volume.max=32', '-volume.minFreeSpace=0'];
  return ['--mount', 'sh', '-c', WITH_OWN_TMP, findProgram('weed')!, 'server', ...flags, ...small];
}

export async function startSeaweedfs(): Promise<Seaweedfs> {
  if (!isIsolated()) throw new Error('start SeaweedFS inside describeIsolated');
  const dir = mkdtempSync(join(tmpdir(), 'keel-s3-'));
  const log = openSync(join(dir, 'log'), 'w');
  const child = spawn('unshare', prepareSeaweedfs(dir, '127.0.0.1'), { cwd: dir, stdio: ['ignore', log, log] });
  closeSync(log);
  const exited = once(child, 'exit');
  const stop = async () => {
    child.kill('SIGKILL');
    await exited;
    rmSync(dir, { recursive: true, force: true });
  };
  const endpoint = `http://127.0.0.1:${S3_PORT}`;
  await createBucket(endpoint).catch(async (error) => {
    const said = readFileSync(join(dir, 'log'), 'utf8').slice(-2000);
    await stop();
    throw new Error(`SeaweedFS does not start: ${error.message}\n${said}`);
  });
  return {
    env: { AWS_ENDPOINT_URL: endpoint, AWS_ACCESS_KEY_ID: ACCESS_KEY, AWS_SECRET_ACCESS_KEY: SECRET_KEY },
    put: async (Key, Body) => {
      const client = clientOf(endpoint);
      await client.send(new PutObjectCommand({ Bucket: BUCKET, Key, Body })).finally(() => client.destroy());
    },
    stop,
  };
}

/** Returns once the server has stored an object, which it does some time after it listens. */
async function createBucket(endpoint: string): Promise<void> {
  const client = clientOf(endpoint);
  const patiently = { timeout: 100_000, interval: 200 };
  try {
    await untilPasses(() => client.send(new CreateBucketCommand({ Bucket: BUCKET })), patiently);
    await untilPasses(() => client.send(new PutObjectCommand({ Bucket: BUCKET, Key: 'ready', Body: 'x' })), patiently);
  } finally {
    client.destroy();
  }
}

function clientOf(endpoint: string): S3Client {
  const credentials = { accessKeyId: ACCESS_KEY, secretAccessKey: SECRET_KEY };
  return new S3Client({ endpoint, region: 'us-east-1', credentials });
}
