// Programs that find each other. Start `node examples/discovery.mjs NAME PORT` several times, and end one.
import { KeelClient } from 'keel/client';

const endpoints = process.env.ENDPOINTS ?? '127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379';
const services = new KeelClient({ endpoints }).namespace('services/').json();
const [name = 'anonymous', port = 8080] = process.argv.slice(2);

await services.register(name, { port: Number(port) }, { ttl: 5 });
const running = await services.live();
const show = () => console.log([...running.keys()].sort().join(' '));
running.on('change', show);
show();
