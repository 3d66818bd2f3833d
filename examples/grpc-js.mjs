// A put and a range with nothing of Keel but its proto/ folder: node examples/grpc-js.mjs [HOST:PORT]
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import grpc from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';

const includeDirs = [fileURLToPath(new URL('../proto', import.meta.url))];
const { etcdserverpb } = grpc.loadPackageDefinition(loadSync('etcdserverpb.proto', { includeDirs, longs: Number }));
const kv = new etcdserverpb.KV(process.argv[2] ?? '127.0.0.1:2379', grpc.credentials.createInsecure());

const key = Buffer.from('greeting');
await promisify(kv.put).call(kv, { key, value: Buffer.from('hello') });
const { kvs } = await promisify(kv.range).call(kv, { key });
console.log(`${kvs[0].key} = ${kvs[0].value}`);
kv.close();
