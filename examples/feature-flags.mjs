// Feature flags for many tenants. It has no login, so it listens on loopback only. Try:
//   curl -X PUT localhost:8080/acme/flags/dark -d '{"on":true}'
//   curl 'localhost:8080/acme/flags?limit=10'
import { createServer } from 'node:http';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { DELETE, KeelClient } from 'keel/client';
import * as v from 'valibot';

const endpoints = process.env.ENDPOINTS ?? '127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379';
const client = new KeelClient({ endpoints });
const Flag = v.object({ on: v.boolean() });
const onInvalid = (error) => console.error(`left out: ${error.message}`);

// Reads of single flags come from memory, and so go on during an outage.
const all = await client.namespace('flags/').json(Flag).live();
all.on('invalid', onInvalid);

const ROUTES = {
  'GET flags': ({ flags, query }) => {
    const [limit, cursor, reverse] = ['limit', 'cursor', 'reverse'].map((name) => query.get(name) ?? undefined);
    return flags.page('', { limit, cursor, reverse, onInvalid }).then(({ entries, cursor }) => ({ entries, cursor }));
  },
  'GET flags/name': ({ tenant, name }) => all.get(`${tenant}/${name}`),
  'GET history/name': ({ flags, name }) => flags.history(name, { onInvalid }),
  'PUT flags/name': async ({ flags, name, request }) => {
    const { header } = await flags.put(name, await json(request));
    // The write has succeeded, even if this replica does not show it in time.
    const isShown = await all.reached(header.revision).then(
      () => true,
      () => false,
    );
    return { revision: header.revision, isShown };
  },
  'POST toggle/name': ({ flags, name }) => flags.update(name, (flag) => flag && { on: !flag.on }),
  // Deletes a flag only while it is off.
  'POST retire/name': async ({ flags, name }) => {
    const left = await flags.update(name, (flag) => (flag?.on ? undefined : DELETE));
    return { retired: left === undefined };
  },
  // Takes one line for each flag, as ["dark", {"on":true}].
  'POST flags': ({ flags, request }) => flags.putAll(linesOf(request)),
  'GET changes': async ({ flags, response, signal }) => {
    const changes = flags.watch('', { onInvalid, signal });
    await changes.created();
    response.flushHeaders();
    await pipeline(asLines(changes), response);
  },
};

async function* linesOf(request) {
  for await (const line of createInterface({ input: request })) if (line !== '') yield JSON.parse(line);
}

async function* asLines(changes) {
  for await (const change of changes) yield `${JSON.stringify(change)}\n`;
}

async function serve(request, response) {
  const { pathname, searchParams: query } = new URL(request.url, 'http://localhost');
  // A tenant's name has no slash, so no tenant's prefix lies inside another's.
  const [, tenant, kind, name] = /^\/([\w-]+)\/(\w+)(?:\/([\w.-]+))?$/.exec(pathname) ?? [];
  const route = ROUTES[`${request.method} ${kind}${name ? '/name' : ''}`];
  const flags = client.namespace(`flags/${tenant}/`).json(Flag);
  const gone = new AbortController();
  response.once('close', () => gone.abort());
  const result = await route?.({ flags, tenant, name, query, request, response, signal: gone.signal });
  if (!response.headersSent) response.writeHead(result === undefined ? 404 : 200).end(JSON.stringify(result));
}

const server = createServer((request, response) =>
  serve(request, response).catch((error) => {
    if (response.headersSent) return response.destroy();
    const isBadInput = error instanceof SyntaxError || /^ERR_(INVALID_|EMPTY_KEY|ITERABLE)/.test(error.code);
    const { message, written, mayHaveHappened } = error;
    response.writeHead(isBadInput ? 400 : 503).end(JSON.stringify({ message, written, mayHaveHappened }));
  }),
);
server.listen(Number(process.env.PORT ?? 8080), '127.0.0.1', () => console.log(`port ${server.address().port}`));
