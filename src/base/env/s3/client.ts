/** The AWS SDK, set up as the AWS command line would be. */
import type * as S3 from '@aws-sdk/client-s3';
import type * as Config from '@smithy/core/config';

export type Sdk = typeof S3;

/** Bundlers do not follow a name in a variable, so the SDK stays out of the bundle of a program that embeds a member. */
const load = <T>(name: string): Promise<T> => import(/* webpackIgnore: true */ /* @vite-ignore */ name);

/** Servers other than Amazon's take this region, and Amazon's redirect from it to the bucket's own. */
const DEFAULT_REGION = 'us-east-1';

/** Loads the SDK. @param silenceMs how long a connection may be silent before its request is tried again */
export async function makeClient(silenceMs: number): Promise<{ sdk: Sdk; client: S3.S3Client }> {
  const sdk = await load<Sdk>('@aws-sdk/client-s3');
  const { loadConfig, NODE_REGION_CONFIG_FILE_OPTIONS, NODE_REGION_CONFIG_OPTIONS } =
    await load<typeof Config>('@smithy/core/config');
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
    // A server of one's own seldom has a DNS name for each bucket.
    endpointProvider: (params, context) =>
      resolveEndpoint({ ...params, ForcePathStyle: params.Endpoint !== undefined }, context),
    // Many servers refuse the newer checksums. Uploads carry Content-MD5, and the files have checksums of their own.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    requestHandler: { connectionTimeout: silenceMs, socketTimeout: silenceMs },
  });
  return { sdk, client };
}
