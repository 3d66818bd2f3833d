/** Gives up calls with grpc-js. test/e2e/interop/impatient-clients.test.ts describes the program. */
import { on, once } from 'node:events';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { Client, credentials } from '@grpc/grpc-js';

const [endpoint, rounds, caFile] = process.argv.slice(2);
const KEY = Buffer.from('0a0161', 'hex');
const WATCH = Buffer.from('0a030a0161', 'hex');

const client = new Client(
  endpoint,
  caFile ? credentials.createSsl(readFileSync(caFile)) : credentials.createInsecure(),
);
const same = (bytes) => bytes;
const ignore = () => {};
const call = (rpc, options, done) => client.makeUnaryRequest(`/etcdserverpb.KV/${rpc}`, same, same, KEY, options, done);

function watch() {
  const stream = client.makeBidiStreamRequest('/etcdserverpb.Watch/Watch', same, same).on('error', ignore);
  stream.write(WATCH);
  return stream;
}

const lasting = on(watch(), 'data');
await lasting.next();
for (let round = 0; round < Number(rounds); round++) {
  call('Range', {}, ignore).cancel();
  watch().cancel();
  for (const ms of [0, 1, 2, 4]) call('Range', { deadline: Date.now() + ms }, ignore);
  const other = watch();
  await once(other, 'data');
  const put = promisify(call)('Put', {});
  if (round % 2 === 0) other.end();
  other.cancel();
  await put;
  await lasting.next();
}
console.log('the watch had every event');
process.exit();
