/**
 * ConfigMaps and roles that `kubeadm join` needs, under kubeadm's names. They are written when a bootstrap token appears,
 * so a cluster without real nodes has none of them.
 */
import { printYaml } from '../../api/encoding/yaml-print.js';
import type { JsonObject } from '../../api/object.js';
import { KUBERNETES_VERSION } from '../../api/types/version.js';
import { BOOTSTRAP_TOKEN_TYPE, bootstrapTokenOf, JOINING_GROUP } from '../../apiserver/authn/bootstrap-tokens.js';
import type { StartController } from '../../kit/index.js';
import { isConflict, on, runController, SECRETS } from '../../kit/index.js';
import { tryAll } from '../failures.js';

export interface JoinSettings {
  /** `host:port` at which other machines reach the API. */
  readonly endpoint: string;
  /** Authorities of the server's certificate and of its client certificate for kubelets, PEM. */
  readonly ca: string;
  readonly serviceCidr: string;
  readonly clusterCidr: string;
  readonly dnsIp: string;
  /** Kubelets ask for a serving certificate instead of signing their own. */
  readonly requestsServing: boolean;
}

const RBAC = 'rbac.authorization.k8s.io';
const DOMAIN = 'cluster.local';

/** @param settings absent: this process does not know how the server is reached */
export function kubeadmObjects(settings?: JoinSettings): StartController {
  return (context) => {
    const secrets = context.informers.of(SECRETS);

    async function apply({ kind, namespace, name, ...rest }: Wanted): Promise<void> {
      const group = kind === 'ConfigMap' ? '' : RBAC;
      const client = context.client.resource({ group, version: 'v1', plural: `${kind.toLowerCase()}s` });
      const object = { apiVersion: group === '' ? 'v1' : `${group}/v1`, kind, metadata: { name }, ...rest };
      try {
        await client.patch(namespace, name, 'apply', object, { fieldManager: 'keel-join' });
      } catch (err) {
        // An administrator has changed the object, and that change stays.
        if (!isConflict(err)) throw err;
      }
    }

    return runController(context, {
      name: 'kubeadm-objects-controller',
      sources: [on(secrets, ({ type }) => (type === BOOTSTRAP_TOKEN_TYPE ? ['all'] : []))],
      async sync() {
        if (settings === undefined || !secrets.list('kube-system').some(bootstrapTokenOf)) return;
        const objects = objectsOf(settings);
        await tryAll(objects.slice(0, -1), apply);
        await apply(objects.at(-1)!);
      },
    });
  };
}

type Wanted = JsonObject & { readonly kind: string; readonly namespace: string; readonly name: string };

/** `cluster-info` comes last: a machine that finds it signed finds all the rest. */
function objectsOf(settings: JoinSettings): Wanted[] {
  const { endpoint, ca, serviceCidr, clusterCidr } = settings;
  const [joining, nodes] = [subject('Group', JOINING_GROUP), subject('Group', 'system:nodes')];
  const cluster = { server: `https://${endpoint}`, 'certificate-authority-data': Buffer.from(ca).toString('base64') };
  return [
    binding('', 'kubeadm:kubelet-bootstrap', 'system:node-bootstrapper', [joining]),
    binding(
      '',
      'kubeadm:node-autoapprove-bootstrap',
      'system:certificates.k8s.io:certificatesigningrequests:nodeclient',
      [joining],
    ),
    // kubeadm looks whether the node's name is taken.
    ...reader('', 'kubeadm:get-nodes', { resources: ['nodes'] }, [joining]),
    ...reader('kube-system', 'kubeadm:nodes-kubeadm-config', configMapRule('kubeadm-config'), [joining, nodes]),
    ...reader('kube-system', 'kubeadm:kubelet-config', configMapRule('kubelet-config'), [joining, nodes]),
    ...reader('kube-public', 'kubeadm:bootstrap-signer-clusterinfo', configMapRule('cluster-info'), [
      subject('User', 'system:anonymous'),
    ]),
    configMap('kube-system', 'kubeadm-config', 'ClusterConfiguration', {
      apiVersion: 'kubeadm.k8s.io/v1beta4',
      kind: 'ClusterConfiguration',
      kubernetesVersion: KUBERNETES_VERSION.gitVersion.replace(/[-+].*/, ''),
      controlPlaneEndpoint: endpoint,
      networking: { dnsDomain: DOMAIN, serviceSubnet: serviceCidr, podSubnet: clusterCidr },
    }),
    configMap('kube-system', 'kubelet-config', 'kubelet', kubeletConfig(settings)),
    configMap('kube-public', 'cluster-info', 'kubeconfig', {
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: '', cluster }],
    }),
  ];
}

function kubeletConfig({ dnsIp, requestsServing }: JoinSettings): JsonObject {
  return {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    authentication: {
      anonymous: { enabled: false },
      webhook: { enabled: true },
      x509: { clientCAFile: '/etc/kubernetes/pki/ca.crt' },
    },
    authorization: { mode: 'Webhook' },
    cgroupDriver: 'systemd',
    clusterDNS: [dnsIp],
    clusterDomain: DOMAIN,
    healthzBindAddress: '127.0.0.1',
    healthzPort: 10248,
    rotateCertificates: true,
    serverTLSBootstrap: requestsServing,
    staticPodPath: '/etc/kubernetes/manifests',
  };
}

function configMap(namespace: string, name: string, key: string, content: JsonObject): Wanted {
  return { kind: 'ConfigMap', namespace, name, data: { [key]: printYaml(content) } };
}

function configMapRule(name: string): JsonObject {
  return { resources: ['configmaps'], resourceNames: [name] };
}

function subject(kind: string, name: string): JsonObject {
  return { apiGroup: RBAC, kind, name };
}

/** A role that may get some objects, and its binding. */
function reader(namespace: string, name: string, rule: JsonObject, subjects: JsonObject[]): Wanted[] {
  const rules = [{ verbs: ['get'], apiGroups: [''], ...rule }];
  return [{ kind: roleKind(namespace), namespace, name, rules }, binding(namespace, name, name, subjects)];
}

function binding(namespace: string, name: string, role: string, subjects: JsonObject[]): Wanted {
  const kind = roleKind(namespace);
  return { kind: `${kind}Binding`, namespace, name, roleRef: subject(kind, role), subjects };
}

function roleKind(namespace: string): string {
  return namespace === '' ? 'ClusterRole' : 'Role';
}
