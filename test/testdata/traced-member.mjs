// `node --expose-gc traced-member.mjs KEEL_INDEX_URL DATA_DIR COLLECTOR`: embeds a member that traces every call, and reports what that costs.
const [index, dataDir, address] = process.argv.slice(2);
const { JsonLogger, startMember } = await import(index);
const { KeelClient } = await import(new URL('client/index.js', index));

const keel = await startMember({
  config: { dataDir, warningApplyMs: 600_000 },
  warningUnaryMs: 600_000,
  listenClientUrls: [],
  listenPeerUrls: [],
  logger: new JsonLogger({ level: 'warn' }),
  distributedTracing: { address, samplingRate: 1_000_000 },
});
await keel.ready;
const client = new KeelClient({ endpoints: 'local', dialer: keel.dialer });

/** Returns the size of the heap after this many reads of a long key. */
async function heapAfter(calls) {
  for (let i = 0; i < calls; i += 100) await Promise.all(Array.from({ length: 100 }, () => client.get('k'.repeat(1000))));
  globalThis.gc();
  return process.memoryUsage().heapUsed;
}

const before = await heapAfter(2000);
const growth = (await heapAfter(8000)) - before;
const isRegistered = Symbol.for('opentelemetry.js.api.1') in globalThis;
await client.close();
await keel.stop();
console.log(JSON.stringify({ growth, isRegistered }));
