/** The connections to S3: the CAs that they trust, and the proxy through which they go. The SDK has no setting for either. */
import { readFileSync } from 'node:fs';
import { Agent as HttpAgent } from 'node:http';
import { Agent as HttpsAgent } from 'node:https';
import type { SecureContext } from 'node:tls';
import { createSecureContext, rootCertificates } from 'node:tls';
import type * as Base from 'agent-base';
import type * as HttpProxy from 'http-proxy-agent';
import type * as HttpsProxy from 'https-proxy-agent';
import { systemAuthorities } from '../../pki/authorities.js';
import { loadOptional } from './optional.js';

/** The SDK's own defaults. */
const POOL = { keepAlive: true, maxSockets: 50 };

/** @param caBundle path of the only CAs to trust; empty for those of the system and of Node */
export async function makeAgents(caBundle: string): Promise<{ httpAgent: HttpAgent; httpsAgent: HttpsAgent }> {
  const secureContext = trusting(caBundle);
  const direct = { httpAgent: new HttpAgent(POOL), httpsAgent: new HttpsAgent({ ...POOL, secureContext }) };
  if (!Object.keys(process.env).some((name) => /^(https?|all)_proxy$/i.test(name))) return direct;
  const { Agent } = await loadOptional<typeof Base>('agent-base');
  const { HttpProxyAgent } = await loadOptional<typeof HttpProxy>('http-proxy-agent');
  const { HttpsProxyAgent } = await loadOptional<typeof HttpsProxy>('https-proxy-agent');
  const { getProxyForUrl } = await loadOptional<{ getProxyForUrl(url: string): string }>('proxy-from-env');

  /** Decides for each host, since NO_PROXY may name S3 and not the server that gives out credentials. */
  class ByHost extends Agent {
    override connect(
      request: Parameters<Base.Agent['connect']>[0],
      { secureEndpoint }: Base.AgentConnectOpts,
    ): HttpAgent {
      // As with curl and the AWS command line, a proxy without a scheme speaks plain HTTP.
      const proxy = getProxyForUrl(`${secureEndpoint ? 'https' : 'http'}://${request.getHeader('host')}`);
      if (proxy === '') return secureEndpoint ? direct.httpsAgent : direct.httpAgent;
      const hasScheme = Object.values(process.env).includes(proxy);
      const url = hasScheme ? proxy : proxy.replace(/^https:/, 'http:');
      return secureEndpoint ? new HttpsProxyAgent(url, { ...POOL, secureContext }) : new HttpProxyAgent(url, POOL);
    }
  }
  const agent = new ByHost({ ...POOL, ...{ secureContext } });
  return { httpAgent: agent, httpsAgent: agent as unknown as HttpsAgent };
}

function trusting(caBundle: string): SecureContext {
  if (caBundle === '') return createSecureContext({ ca: [...systemAuthorities(), ...rootCertificates] });
  try {
    return createSecureContext({ ca: readFileSync(caBundle) });
  } catch (err) {
    throw new Error(`the CAs of AWS_CA_BUNDLE or ca_bundle cannot be read: ${(err as Error).message}`);
  }
}
