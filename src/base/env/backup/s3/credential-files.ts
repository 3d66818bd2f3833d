/** Keeps the AWS SDK away from files that hang. It reads them in Node's thread pool, and a web identity token on the main thread. */
import { homedir } from 'node:os';
import { join } from 'node:path';
import { Refresher } from '../../../util/time/refresher.js';
import { fileReader } from '../../reread/file-reader.js';

/** @param tokenFile the profile's `web_identity_token_file`, or '' */
export function credentialFiles(env: NodeJS.ProcessEnv, tokenFile: string): string[] {
  return [
    env.AWS_CONFIG_FILE || '~/.aws/config',
    env.AWS_SHARED_CREDENTIALS_FILE || '~/.aws/credentials',
    env.AWS_WEB_IDENTITY_TOKEN_FILE ?? '',
    env.AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE ?? '',
    tokenFile,
  ]
    .filter((path) => path !== '')
    .map((path) => (path.startsWith('~/') ? join(homedir(), path.slice(2)) : path));
}

/** The SDK renews credentials only in the last minutes before they expire. Until then it needs no file. */
const RENEWAL_MS = 10 * 60_000;

type Provider<T> = (options?: Record<string, unknown>) => Promise<T>;

/** Wraps the SDK's provider, so that it renews credentials only right after its files have answered. Otherwise the last ones stay in use. */
export function whileFilesAnswer<T extends { readonly expiration?: Date }>(
  provide: Provider<T>,
  paths: readonly string[],
  warn: (text: string) => void,
): Provider<T> {
  let last: T | null = null;
  let hasPipe = false;
  const probe = async (): Promise<void> => {
    const { files } = await fileReader.read({ paths });
    hasPipe = [...files.values()].some((file) => 'code' in file && file.code === 'ESPIPE');
  };
  const subject = `the credentials for S3 cannot be read from ${paths.join(', ')}`;
  const refresher = new Refresher(
    (done) => void probe().then(done, done),
    (err) => warn(`${subject}: ${err.message}`),
  );
  return async (options) => {
    const leftMs = (last?.expiration?.getTime() ?? Number.POSITIVE_INFINITY) - Date.now();
    if (last !== null && leftMs > RENEWAL_MS && !options?.forceRefresh) return last;
    const haveAnswered = await new Promise((resolve) => refresher.refresh(resolve));
    if (last !== null && (hasPipe || !haveAnswered)) return last;
    if (!haveAnswered) throw new Error(`${subject}: check the mount`);
    last = await provide(options);
    return last;
  };
}
