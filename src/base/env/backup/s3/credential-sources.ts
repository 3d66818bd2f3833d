/** Says which source of credentials has failed. The SDK tries one source after another, and drops most of their errors. */

const VARIABLES = {
  AWS_PROFILE: 'the profile',
  AWS_WEB_IDENTITY_TOKEN_FILE: 'the web identity',
  AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: 'the container agent of ECS',
  AWS_CONTAINER_CREDENTIALS_FULL_URI: 'the container agent, such as that of EKS Pod Identity,',
};
const PROFILE_SETTINGS = ['credential_process', 'role_arn', 'sso_session', 'sso_start_url'];

/** Names the sources that the operator has set up. Their values are left out, since a URL or a command may hold a secret. */
export async function credentialSources(
  env: NodeJS.ProcessEnv,
  setting: (key: string) => Promise<string>,
): Promise<string[]> {
  const sources = Object.entries(VARIABLES).flatMap(([name, source]) => (env[name] ? [`${source} in ${name}`] : []));
  for (const key of PROFILE_SETTINGS) if ((await setting(key)) !== '') sources.push(`the profile's ${key}`);
  return sources;
}

export class NoCredentials extends Error {
  constructor(sources: readonly string[], { name, message }: Error) {
    const advice =
      sources.length === 0
        ? "Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, AWS_PROFILE or AWS_WEB_IDENTITY_TOKEN_FILE, or check the machine's role in the instance metadata"
        : `Check ${sources.join(' and ')}, and the trust policy of any role that is assumed`;
    super(`no AWS credentials were found (${name}: ${message}). ${advice}`);
  }
}
