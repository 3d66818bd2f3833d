/** The connections to S3: the CAs that they trust, and the proxy through which they go. The SDK has no setting for either. */
import { readFileSync } from 'node:fs';
import { Agent as HttpAgent } from 'node:http';
import { Agent as HttpsAgent } from 'node:https';
import type { SecureContext } from 'node:tls';
import { checkServerIdentity, createSecureContext, rootCertificates } from 'node:tls';
import type * as Base from 'agent-base';
import type * as HttpProxy from 'http-proxy-agent';
import type * as HttpsProxy from 'https-proxy-agent';
import { proxyFor } from '../../../dns/proxy-for.js';
import { systemAuthorities } from '../../../pki/authorities.js';
import { loadOptional } from '../../optional.js';

/** The SDK's own defaults. */
const POOL = { keepAlive: true, maxSockets: 50 };

/**
 * @param caBundle path of the only CAs to trust; empty for those of the system and of Node
 * @param warn is told each warning once
 */
export async function makeAgents(
  caBundle: string,
  warn: (text: string) => void,
): Promise<{ httpAgent: HttpAgent; httpsAgent: HttpsAgent }> {
  const secureContext = trusting(caBundle);
  const direct = { httpAgent: new HttpAgent(POOL), httpsAgent: new HttpsAgent({ ...POOL, secureContext }) };
  if (!Object.keys(process.env).some((name) => /^(https?|all)_proxy$/i.test(name))) return direct;
  const { Agent } = await loadOptional<typeof Base>('agent-base', 'S3');
  const { HttpProxyAgent } = await loadOptional<typeof HttpProxy>('http-proxy-agent', 'S3');
  const { HttpsProxyAgent } = await loadOptional<typeof HttpsProxy>('https-proxy-agent', 'S3');
  /** One agent for each proxy, so that a tunnel serves many requests. */
  const tunnels = new Map<string, HttpAgent>();
  const warned = new Set<string>();
  const warnOnce = (text: string): void => {
    if (!warned.has(text)) warn(text);
    warned.add(text);
  };

  /** Decides for each host, since NO_PROXY may name S3 and not the server that gives out credentials. */
  class ByHost extends Agent {
    override connect(request: Parameters<Base.Agent['connect']>[0], options: Base.AgentConnectOpts): HttpAgent {
      const { secureEndpoint, host = '' } = options;
      const target = new URL(`${secureEndpoint ? 'https' : 'http'}://${request.getHeader('host')}`);
      const proxy = proxyFor(target, process.env, warnOnce);
      if (proxy === null) return secureEndpoint ? direct.httpsAgent : direct.httpAgent;
      // This agent addresses a waiting request to the proxy only while it connects, so each connection serves one request.
      if (!secureEndpoint) return new HttpProxyAgent(proxy, { keepAlive: false, secureContext });
      // For a server that is named by its address, the tunnel would look for the proxy's name in the certificate.
      options.checkServerIdentity = (_name, certificate) => checkServerIdentity(host, certificate);
      const agent = tunnels.get(proxy) ?? new HttpsProxyAgent(proxy, { ...POOL, secureContext });
      tunnels.set(proxy, agent);
      return agent;
    }

    override destroy(): void {
      for (const agent of [direct.httpAgent, direct.httpsAgent, ...tunnels.values()]) agent.destroy();
    }
  }
  // The limit on sockets is left to the agents that own them.
  const agent = new ByHost({ keepAlive: true, ...{ secureContext } });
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
