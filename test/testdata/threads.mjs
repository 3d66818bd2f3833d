// Uses each worker thread that loads a package: those for passwords, for long YAML and for the controllers.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { nullLogger, startMember } from 'keel';
import { startTestKube } from 'keel/testing';

const config = { dataDir: 'data', listenPeerUrls: [] };
const member = await startMember({ config, listenClientUrls: ['http://127.0.0.1:0'], logger: nullLogger });
await member.ready;
const body = JSON.stringify({ name: 'anna', password: 'secret' });
console.log('user:', String((await fetch(`${member.clientUrls[0]}/v3/auth/user/add`, { method: 'POST', body })).status));
await member.stop();

const kube = await startTestKube();
const kubeconfig = readFileSync(kube.kubeconfig, 'utf8');
const pem = (field) => Buffer.from(new RegExp(`${field}-data"?: "?([\\w+/=]+)`).exec(kubeconfig)[1], 'base64');
const post = request(`${kube.url}/api/v1/namespaces/default/configmaps`, {
  method: 'POST',
  headers: { 'content-type': 'application/yaml' },
  agent: false,
  ca: pem('certificate-authority'),
  cert: pem('client-certificate'),
  key: pem('client-key'),
});
post.end(`apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: long\ndata:\n  text: ${'x'.repeat(100_000)}\n`);
const [response] = await once(post, 'response');
console.log('YAML:', String(response.resume().statusCode));
await kube.stop();
