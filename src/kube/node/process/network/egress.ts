/**
 * Way of pods to other machines. Linux does not forward from 127.0.0.0/8, so each pod has a second address for it, in a
 * range that no network uses: 127.244.3.7 leaves as 240.244.3.7, and the machine puts its own address in its place.
 */
import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import type { Logger } from '../../../kit/index.js';
import { runScript } from '../holder.js';
import { FORWARDING_OFF, FORWARDING_ON, forwardedByOthers } from './forwarding.js';

/** Interval of checks whether others have turned forwarding on or off. */
const FOLLOW_MS = 250;

/** @param address or range in 127.0.0.0/8 */
export function outerAddress(address: string): string {
  return address.replace(/^127/, '240');
}

/** Whether this machine reaches no other. */
export function isIsolated(): boolean {
  return !hasIpv4() && !hasIpv6();
}

function hasIpv4(): boolean {
  // The first line is a heading.
  return routesIn('route').length > 1;
}

/** Whether there is a default route. One that refuses packets is on `lo`. */
function hasIpv6(): boolean {
  return routesIn('ipv6_route').some((line) => /^0{32} 00 .*(?<!\blo)$/.test(line));
}

function routesIn(table: string): string[] {
  try {
    return readFileSync(`/proc/self/net/${table}`, 'latin1').trim().split('\n');
  } catch {
    return [];
  }
}

/**
 * Lets the pods behind a link through the machine's firewall, and nobody to them.
 * @param range of the pods, in 127.0.0.0/8
 * @returns function to call before `closeEgress`
 * @throws Error if the machine lacks the tools or the rights
 */
export async function openEgress(link: string, range: string, log: Logger): Promise<() => Promise<void>> {
  let others = forwardedByOthers();
  await runOnMachine(`
${removal(link, range)}
if command -v iptables >/dev/null; then
  ${rulesOf(link, range)
    .map((rule) => `iptables -w 5 -I ${rule}`)
    .join('\n  ')}
  iptables -w 5 -N ${link}
  iptables -w 5 -A FORWARD -j ${link}
elif command -v nft >/dev/null; then
  nft -f - <<END
table ip ${link} {
  chain leave { type nat hook postrouting priority 100; ip saddr ${outerAddress(range)} oifname != "${link}" masquerade; }
  chain enter { type filter hook forward priority 0; iifname != "${link}" oifname "${link}" ct state new drop; }
  chain between { type filter hook forward priority 0; }
}
END
else
  echo 'neither iptables nor nft is installed' >&2
  exit 1
fi
! command -v firewall-cmd >/dev/null || firewall-cmd --zone=trusted --change-interface=${link} >/dev/null 2>&1 || :
${forwarding(link, others)}`);
  if (!hasIpv4() && hasIpv6()) throw new Error('this machine reaches others by IPv6 alone, which pods do not have');

  const follow = async (): Promise<void> => {
    const now = forwardedByOthers();
    if (isDeepStrictEqual(now, others)) return;
    others = now;
    await runOnMachine(forwarding(link, now));
  };
  let followed = Promise.resolve();
  const failed = (err: Error): void => log.warn('firewall rules could not follow forwarding', { error: err.message });
  const timer = setInterval(() => {
    followed = followed.then(follow).catch(failed);
  }, FOLLOW_MS).unref();
  return () => {
    clearInterval(timer);
    return followed;
  };
}

/** Undoes `openEgress`, and removes the link. */
export async function closeEgress(link: string, range: string): Promise<void> {
  // The link goes first: of two clusters that stop at once, one must see that it is the last.
  await runOnMachine(`
ip link del ${link} 2>/dev/null || :
ip -br link | grep -q '^keel[0-9]*-[0-9]*@' || { ${FORWARDING_OFF}; }
${removal(link, range)}
! command -v firewall-cmd >/dev/null || firewall-cmd --zone=trusted --remove-interface=${link} >/dev/null 2>&1 || :`);
}

/** @throws Error with the commands' messages */
async function runOnMachine(script: string): Promise<void> {
  await runScript(['sh', '-ec', `${script}\necho ok >&2`]);
}

/** Arguments of iptables, in the order of insertion: the last rule is the first to apply. */
function rulesOf(link: string, range: string): string[] {
  return [
    `POSTROUTING -t nat -s ${outerAddress(range)} ! -o ${link} -j MASQUERADE`,
    `INPUT -i ${link} -j ACCEPT`,
    `FORWARD -o ${link} -j DROP`,
    `FORWARD -o ${link} -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT`,
    `FORWARD -i ${link} -j ACCEPT`,
  ];
}

/**
 * Commands that turn forwarding on for pods alone: the machine leads from one of its other networks to another only
 * where it would without them.
 * @param others see forwardedByOthers
 */
function forwarding(link: string, others: readonly string[] | null): string {
  // Names of interfaces may have characters that neither tool can quote.
  const free = others?.filter((name) => /^[\w.@-]+$/.test(name)) ?? [];
  const iptables = [...free.map((name) => `-i ${name}`), '-i keel+', '-o keel+'].map((match) => `${match} -j RETURN`);
  const nft = [...free.map((name) => `iifname "${name}" accept`), 'iifname != "keel*" oifname != "keel*" drop'];
  const lines = (start: string, rules: readonly string[]): string =>
    others === null ? '' : rules.map((rule) => `${start} ${rule}\n`).join('');
  return `
if command -v iptables >/dev/null; then
  iptables -w 5 -F ${link}
${lines(`iptables -w 5 -A ${link}`, [...iptables, '-j DROP'])}else
  nft -f - <<END
flush chain ip ${link} between
${lines(`add rule ip ${link} between`, nft)}END
fi
${others === null ? '' : FORWARDING_ON}`;
}

/** Commands that remove the rules, also those of an earlier process or release. */
function removal(link: string, range: string): string {
  const rules = [...rulesOf(link, range), `FORWARD -j ${link}`, `FORWARD ! -i ${link} ! -o ${link} -j DROP`];
  return `
if command -v iptables >/dev/null; then
  ${[...rules.map((rule) => `-D ${rule}`), `-F ${link}`, `-X ${link}`]
    .map((words) => `iptables -w 5 ${words} 2>/dev/null || :`)
    .join('\n  ')}
fi
! command -v nft >/dev/null || nft delete table ip ${link} 2>/dev/null || :`;
}
