/** The AWS SDK, set up as the AWS command line would be. */
import { Readable } from 'node:stream';
import type * as S3 from '@aws-sdk/client-s3';
import type * as Config from '@smithy/core/config';
import { loadOptional } from '../../optional.js';
import { makeAgents } from './agents.js';
import { credentialFiles, whileFilesAnswer } from './credential-files.js';
import { credentialSources, NoCredentials } from './credential-sources.js';

export type Sdk = typeof S3;

/** Servers other than Amazon's take this region, and Amazon's redirect from it to the bucket's own. */
const DEFAULT_REGION = 'us-east-1';

const SLICE_BYTES = 64 << 10;

/** Many servers send nothing while they join the parts of an upload, and give that work up if their client leaves. */
const COMPLETION_SILENCE_MS = 15 * 60_000;

export interface Clients {
  readonly sdk: Sdk;
  readonly client: S3.S3Client;
  /** Completes multipart uploads, since the SDK has one socket timeout for each client. It shares the other's credentials and sockets. */
  readonly completionClient: S3.S3Client;
}

/** @throws Error that says what to install */
export async function loadSdk(): Promise<{ sdk: Sdk; config: typeof Config }> {
  return {
    sdk: await loadOptional('@aws-sdk/client-s3', 'S3'),
    config: await loadOptional('@smithy/core/config', 'S3'),
  };
}

/** @param silenceMs how long a connection may be silent before its request is tried again */
export async function makeClients(silenceMs: number, warn: (text: string) => void): Promise<Clients> {
  const { sdk, config } = await loadSdk();
  const { loadConfig, NODE_REGION_CONFIG_FILE_OPTIONS, NODE_REGION_CONFIG_OPTIONS } = config;
  /** Reads a setting that the command line has and the SDK lacks. */
  const setting = (key: string, variable = ''): Promise<string> =>
    loadConfig({
      environmentVariableSelector: (env) => env[variable] || undefined,
      configFileSelector: (profile) => profile[key],
      default: '',
    })();
  const style = await setting('s3.addressing_style');
  // Such a profile uses the keys in the variables to assume its role.
  const assumesRole = (await setting('credential_source')) === 'Environment';
  const credentials = assumesRole ? null : keysInVariables(process.env);
  const agents = await makeAgents(await setting('ca_bundle', 'AWS_CA_BUNDLE'), warn);
  // On Node 20 the SDK would print a notice of many lines into a log of JSON lines.
  process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED ??= 'true';
  const region = loadConfig(
    {
      ...NODE_REGION_CONFIG_OPTIONS,
      environmentVariableSelector: (env) => env.AWS_REGION || env.AWS_DEFAULT_REGION || undefined,
      default: DEFAULT_REGION,
    },
    NODE_REGION_CONFIG_FILE_OPTIONS,
  );
  const { endpointProvider: resolveEndpoint, credentialDefaultProvider } = new sdk.S3Client({ region }).config;
  const files = credentialFiles(process.env, await setting('web_identity_token_file'));
  const readsFiles = assumesRole || !process.env.AWS_ACCESS_KEY_ID;
  const sources = await credentialSources(process.env, setting);
  const requestHandler = { connectionTimeout: silenceMs, socketTimeout: silenceMs, ...agents };
  const settings: S3.S3ClientConfig = {
    region,
    ...(credentials && { credentials }),
    credentialDefaultProvider: (init) => {
      const provide = credentialDefaultProvider(init);
      const explained: typeof provide = (options) =>
        provide(options).catch((err) => Promise.reject(new NoCredentials(sources, err)));
      return readsFiles ? whileFilesAnswer(explained, files, warn) : explained;
    },
    followRegionRedirects: true,
    // Otherwise the SDK reads the credentials file only once in a process.
    ...{ ignoreCache: true },
    // Unless addressing_style says so, a server of one's own has no DNS name for each bucket.
    endpointProvider: (params, context) =>
      resolveEndpoint(
        { ...params, ForcePathStyle: style === 'path' || (style !== 'virtual' && params.Endpoint !== undefined) },
        context,
      ),
    // Many servers refuse the newer checksums. Uploads carry Content-MD5, and the files have checksums of their own.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    // With agents of our own the SDK does not wait for 100 Continue, and the header makes http-proxy-agent send the request's head twice.
    expectContinueHeader: false,
  };
  const client = new sdk.S3Client({ ...settings, requestHandler });
  sendBodiesInSlices(client);
  const completionClient = new sdk.S3Client({
    ...settings,
    credentials: client.config.credentials,
    requestHandler: { ...requestHandler, socketTimeout: COMPLETION_SILENCE_MS },
  });
  return { sdk, client, completionClient };
}

/** The command line prefers these keys to those of AWS_PROFILE, whereas the SDK would ignore them. */
function keysInVariables(env: NodeJS.ProcessEnv) {
  const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = env;
  if (!env.AWS_PROFILE || !accessKeyId || !secretAccessKey) return null;
  return { accessKeyId, secretAccessKey, ...(env.AWS_SESSION_TOKEN ? { sessionToken: env.AWS_SESSION_TOKEN } : {}) };
}

/**
 * TLS encrypts a write at once, into a copy that the allocator then keeps. The SDK does not retry a request whose body is a stream,
 * so the body becomes one only in the last step of each attempt.
 */
function sendBodiesInSlices(client: S3.S3Client): void {
  client.middlewareStack.add(
    (next) => (args) => {
      const request = args.request as { protocol: string; body?: unknown };
      const { protocol, body } = request;
      const isLarge = Buffer.isBuffer(body) && body.length > SLICE_BYTES;
      if (protocol !== 'https:' || !isLarge) return next(args);
      return next({ ...args, request: { ...request, body: Readable.from(slicesOf(body)) } });
    },
    { step: 'deserialize', priority: 'low' },
  );
}

function* slicesOf(bytes: Buffer): Generator<Buffer> {
  for (let at = 0; at < bytes.length; at += SLICE_BYTES) yield bytes.subarray(at, at + SLICE_BYTES);
}
