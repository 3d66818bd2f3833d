import type { IPBlock, NetworkPolicy, NetworkPolicyPeer, NetworkPolicyPort } from '../../../api/api-types.js';
import { labelSelectorCell, validateLabelSelector } from '../../../api/selectors/label-selector.js';
import { AGE, NAME, text } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { validateIntOrName, validatePort as validatePortNumber } from '../field-rules.js';
import { checkCidr, cidrWarnings, isCidr, isSubrange } from '../ip.js';

function validatePort(port: Field<NetworkPolicyPort>): void {
  port.at('protocol').oneOf(['TCP', 'UDP', 'SCTP']);
  validateIntOrName(port.at('port'));
  const end = port.at('endPort');
  const { port: first } = port.value;
  if (end.value === undefined) return;
  if (typeof first === 'string') end.invalid('may not be specified when `port` is non-numeric');
  else if (first === undefined) end.invalid('may not be specified when `port` is not specified');
  else if (end.value < first) end.invalid('must be greater than or equal to `port`', first);
  else validatePortNumber(end);
}

function validatePeer(peer: Field<NetworkPolicyPeer>): void {
  const { ipBlock, podSelector, namespaceSelector } = peer.value;
  peer.at('podSelector').run(validateLabelSelector);
  peer.at('namespaceSelector').run(validateLabelSelector);
  if (ipBlock) validateBlock(peer.at('ipBlock').with(ipBlock));
  if (ipBlock && (podSelector || namespaceSelector)) peer.forbidden('may not specify both ipBlock and another peer');
  if (!ipBlock && !podSelector && !namespaceSelector) peer.required('must specify a peer');
}

function warnOfPeers(path: string, peers: readonly NetworkPolicyPeer[] = []): string[] {
  return peers.flatMap(({ ipBlock: { cidr = '', except = [] } = {} }, i) => [
    ...cidrWarnings(`${path}[${i}].ipBlock.cidr`, cidr),
    ...except.flatMap((range, j) => cidrWarnings(`${path}[${i}].ipBlock.except[${j}]`, range)),
  ]);
}

function validateBlock(block: Field<IPBlock>): void {
  const { cidr } = block.value;
  block.at('cidr').mandatory(checkCidr);
  if (!isCidr(cidr)) return;
  for (const range of block.at('except').items()) {
    range.matches(checkCidr);
    if (!isCidr(range.value) || isSubrange(range.value, cidr)) continue;
    range.invalid('must be a strict subset of `cidr`');
  }
}

export const networkPolicyKind = defineKind<NetworkPolicy>({
  group: 'networking.k8s.io',
  kind: 'NetworkPolicy',
  shortNames: ['netpol'],
  hasGeneration: true,
  setDefaults({ spec }) {
    if (!spec.policyTypes?.length) spec.policyTypes = spec.egress?.length ? ['Ingress', 'Egress'] : ['Ingress'];
  },
  validate(object) {
    const spec = object.at('spec');
    spec.at('podSelector').run(validateLabelSelector);
    for (const rule of spec.at('ingress').items()) {
      for (const port of rule.at('ports').items()) validatePort(port);
      for (const peer of rule.at('from').items()) validatePeer(peer);
    }
    for (const rule of spec.at('egress').items()) {
      for (const port of rule.at('ports').items()) validatePort(port);
      for (const peer of rule.at('to').items()) validatePeer(peer);
    }
    const types = spec.at('policyTypes');
    if (types.items().length > 2) types.invalid('may not specify more than two policyTypes');
    else for (const type of types.items()) type.oneOf(['Ingress', 'Egress']);
  },
  warnings: ({ spec: { ingress = [], egress = [] } }) => [
    ...ingress.flatMap(({ from }, i) => warnOfPeers(`spec.ingress[${i}].from`, from)),
    ...egress.flatMap(({ to }, i) => warnOfPeers(`spec.egress[${i}].to`, to)),
  ],
  columns: [
    NAME,
    text('Pod-Selector', 'Which pods it is for.', ({ spec }) => labelSelectorCell(spec.podSelector)),
    AGE,
  ],
});
