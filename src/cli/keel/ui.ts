/** `keel ui URL...`: the page of a member, for an etcd, which has none. */

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { PageFile } from '../../base/release/page-file.js';
import { requestMember } from '../../cluster/member-request.js';
import { FlagError, wantsHelp } from '../common/flags.js';
import { flagsHelp, parseFlags, reportError, textFlag } from '../common/keel-flags.js';
import { outliveReaders } from './closed-pipes.js';

export const UI_FLAGS = [textFlag('port', 'N', 'the port of the web UI. Default: any free one')];

const USAGE = `Usage:

  keel ui [--port N] [URL...]    serve the web UI for a running etcd, to browsers on this machine

Each URL is the client URL of a member. Default: http://127.0.0.1:2379

${flagsHelp(UI_FLAGS)}

The browser sends its requests directly to the members. Over https it must trust their CA, and so must this program
(NODE_EXTRA_CA_CERTS=ca.pem). Members that require a client certificate cannot be shown.

A member of Keel serves the web UI itself, at /ui/.
`;

const ANSWER_MS = 20_000;

/** `keel ui ...`. Serves until the process is stopped; sets its exit status if it cannot. */
export async function uiCommand(args: readonly string[]): Promise<void> {
  if (wantsHelp(args)) return void process.stdout.write(USAGE);
  outliveReaders();
  try {
    const { flags, words } = parseFlags(UI_FLAGS, args);
    const wrong = words.find((word) => !/^https?:\/\//.test(word) || !URL.canParse(word));
    if (wrong !== undefined) throw new FlagError(`${JSON.stringify(wrong)} is neither a URL nor a flag`);
    const port = flags.optional('port') ?? '0';
    if (!/^\d{1,5}$/.test(port) || Number(port) > 65_535)
      throw new FlagError(`--port: ${JSON.stringify(port)} is not a port`);
    const urls = words.length === 0 ? ['http://127.0.0.1:2379'] : words.map(originOf);
    serve(urls, await membersOf(urls), Number(port));
  } catch (err) {
    reportError('ui', err as Error);
  }
}

/** Origins at which all members serve clients. The page may call these alone. @throws if no member answers */
async function membersOf(urls: readonly string[]): Promise<readonly string[]> {
  const reasons: string[] = [];
  for (const url of urls) {
    try {
      const response = await requestMember(new URL('/v3/cluster/member/list', url), {
        timeoutMs: ANSWER_MS,
        body: '{}',
      });
      // With authentication on, only users may see the members; the given URLs do then.
      const answer = (await json(response).catch(() => null)) as { members?: { clientURLs?: string[] }[] } | null;
      const advertised = (answer?.members ?? []).flatMap(({ clientURLs = [] }) => clientURLs);
      if (answer !== null) return advertised.filter((one) => URL.canParse(one)).map(originOf);
      reasons.push(`${url} responds with status ${response.statusCode} and no JSON: ${otherPort(url)}`);
    } catch (err) {
      reasons.push(whyNot(url, ((err as Error).cause ?? err) as NodeJS.ErrnoException));
    }
  }
  throw new Error(reasons.join('\n').trimEnd());
}

function whyNot(url: string, { code = '', message }: NodeJS.ErrnoException): string {
  if (/alert (certificate required|bad certificate|handshake failure)/.test(message)) {
    return `${url} requires a client certificate, which the page cannot send; keelctl can, with --cert and --key`;
  }
  if (message.includes('unknown authority')) {
    return (
      `the certificate of ${url} is from an unknown authority. Run this command with ` +
      'NODE_EXTRA_CA_CERTS=<ca.pem>, and add that file to the authorities of the browser, which calls the member itself'
    );
  }
  if (message.startsWith('tls: ')) return `the certificate of ${url} is rejected: ${message}`;
  if (/^(ERR_SSL|EPROTO$)/.test(code)) return `${url} does not respond with TLS (${code}): try http://`;
  if (/^(ECONNRESET|EPIPE|HPE_)/.test(code)) return `${url} closes the connection: ${otherPort(url)}`;
  return `nobody responds at ${url} (${message || code})`;
}

function otherPort(url: string): string {
  const cause = url.startsWith('https:') ? 'require a client certificate, or have no TLS' : 'want TLS (https://)';
  return `it may ${cause}, or not be a client port with the JSON gateway`;
}

function originOf(url: string): string {
  return new URL(url).origin;
}

function serve(urls: readonly string[], members: readonly string[], port: number): void {
  const files: Readonly<Record<string, PageFile>> = {
    '/': new PageFile('index.html'),
    '/page.css': new PageFile('page.css'),
    '/page.js': new PageFile('page.js'),
  };
  const server = createServer(({ url = '' }, response) => {
    const file = files[url];
    if (file === undefined) return void response.writeHead(404).end();
    const { status, headers, body } = file.respond([...urls, ...members], () => undefined);
    // The URLs are origins, which hold no quotes.
    const text = url === '/' ? body.toString().replace('name="members" content=""', told(urls)) : body;
    response.writeHead(status, { ...headers, 'Cache-Control': 'no-store' }).end(text);
  });
  server.on('error', (err) => reportError('ui', err));
  server.listen(port, '127.0.0.1', () => {
    const { port: bound } = server.address() as AddressInfo;
    process.stdout.write(`keel: to look at ${urls[0]}, open http://127.0.0.1:${bound}/\n`);
  });
}

function told(urls: readonly string[]): string {
  return `name="members" content="${urls.join(' ')}"`;
}
