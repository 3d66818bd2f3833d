// Settings that follow the store. Change them with `keelctl put config/color '"red"'`.
import { KeelClient } from 'keel/client';

const endpoints = process.env.ENDPOINTS ?? '127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379';
const client = new KeelClient({ endpoints });

const config = await client.namespace('config/').json().live();
console.log(JSON.stringify(config));
config.on('change', () => console.log(JSON.stringify(config)));
