import { describe, expect, test } from 'vitest';
import type { Node, Pod } from '../../../../src/kube/api/api-types.js';
import { TargetPolicy } from '../../../../src/kube/apiserver/http/index.js';

/** Judges alone: nothing here connects. */
const policy = new TargetPolicy({
  ranges: ['10.96.0.0/12', '10.244.0.0/16'],
  isOwn: (ip, port) => port === 6443 && ['192.168.1.5', '127.0.0.1'].includes(ip),
});

const node = (runtime: string, podCIDR?: string): Node =>
  ({
    metadata: { name: 'n', annotations: runtime.startsWith('process') ? { 'node.keel/server': 'https://s' } : {} },
    spec: { podCIDR },
    status: { nodeInfo: { containerRuntimeVersion: runtime } },
  }) as unknown as Node;

const pod = (podIP: string): Pod => ({ metadata: { name: 'p' }, status: { podIP } }) as unknown as Pod;

describe('targets that objects make the server dial', () => {
  test.each([
    ['127.0.0.1', 'this machine itself'],
    ['127.244.0.5', 'this machine itself'],
    ['0.0.0.0', 'this machine itself'],
    ['::1', 'this machine itself'],
    ['::', 'this machine itself'],
    ['::ffff:127.0.0.1', 'this machine itself'],
    ['::ffff:7f00:1', 'this machine itself'],
    ['::127.0.0.1', 'this machine itself'],
    ['169.254.7.7', "this machine's own link"],
    ['fe80::1%lo', "this machine's own link"],
    ['10.244.3.4', 'where nothing runs'],
    ['10.100.0.1', 'where nothing runs'],
    ['::ffff:10.244.3.4', 'where nothing runs'],
    ['192.168.1.5', 'the API server itself'],
  ])('an endpoint at %s is refused', (host, why) => {
    expect(() => policy.address(host, 6443)).toThrow(why);
  });

  test("an endpoint on another machine, or on another port of the server's address, is allowed", () => {
    expect(policy.address('192.168.1.6', 6443)).toMatchObject({ host: '192.168.1.6', port: 6443 });
    expect(policy.address('192.168.1.5', 443)).toMatchObject({ host: '192.168.1.5', port: 443 });
  });

  test('a local webhook URL is allowed, but not the API server, an unused pod address or a link-local one', () => {
    expect(policy.url('127.0.0.1', 9443)).toMatchObject({ host: '127.0.0.1', port: 9443 });
    expect(() => policy.url('127.0.0.1', 6443)).toThrow('the API server itself');
    expect(() => policy.url('10.244.0.1', 443)).toThrow('where nothing runs');
    expect(() => policy.url('169.254.7.7', 443)).toThrow('own link');
  });

  test('real pods are dialed at their own address; simulated pods and those of deleted nodes are not', () => {
    expect(policy.pod(pod('10.244.0.9'), node('containerd://2'), 80)).toMatchObject({ host: '10.244.0.9', port: 80 });
    const beside = node('process://1', '127.244.1.0/24');
    expect(policy.pod(pod('127.244.1.7'), beside, 80)).toMatchObject({ host: '127.244.1.7' });
    expect(() => policy.pod(pod('127.0.0.1'), beside, 80)).toThrow('this machine itself');
    expect(() => policy.pod(pod('127.0.0.1'), node('containerd://2', '127.0.0.0/24'), 80)).toThrow(
      'this machine itself',
    );
    expect(() => policy.pod(pod('10.244.0.9'), node('sim://1'), 80)).toThrow('pod "p" is simulated');
    expect(() => policy.pod(pod('10.244.0.9'), null, 80)).toThrow('on no node that there is');
    expect(() => policy.node(node('sim://1'), '172.18.0.1', 10250)).toThrow('node "n" is simulated');
  });
});
