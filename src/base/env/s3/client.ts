/** The AWS SDK, set up as the AWS command line would be. */
import type * as S3 from '@aws-sdk/client-s3';
import type * as Config from '@smithy/core/config';
import { makeAgents } from './agents.js';
import { loadOptional } from './optional.js';

export type Sdk = typeof S3;

/** Servers other than Amazon's take this region, and Amazon's redirect from it to the bucket's own. */
const DEFAULT_REGION = 'us-east-1';

/** @throws Error that says what to install */
export async function loadSdk(): Promise<{ sdk: Sdk; config: typeof Config }> {
  return { sdk: await loadOptional('@aws-sdk/client-s3'), config: await loadOptional('@smithy/core/config') };
}

/** @param silenceMs how long a connection may be silent before its request is tried again */
export async function makeClient(silenceMs: number): Promise<{ sdk: Sdk; client: S3.S3Client }> {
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
  const agents = await makeAgents(await setting('ca_bundle', 'AWS_CA_BUNDLE'));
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
  const resolveEndpoint = new sdk.S3Client({ region }).config.endpointProvider;
  const client = new sdk.S3Client({
    region,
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
    requestHandler: { connectionTimeout: silenceMs, socketTimeout: silenceMs, ...agents },
  });
  return { sdk, client };
}
