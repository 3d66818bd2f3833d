/**
 * Loaded into every Node program of a pod (NODE_OPTIONS=--require) so that it lives at the pod's address:
 *
 *   listen on no host, 0.0.0.0, ::, localhost   -> on the pod's address: each pod has all ports for itself
 *   connect to localhost                        -> to the pod's address, else to the machine's
 *   connect to 127.0.0.0/8                      -> from the pod's address, unless the program chose one; where ports below
 *                                                  KEEL_LOWEST_PORT refuse, to the port 8000 above: Services are there
 *   dns.lookup, dns.resolve*, os.hostname       -> as the cluster has them, then as the machine has them
 *
 * Patches the internals below `net` and `dns`: those modules need not be loaded for it, every way to call them is
 * covered, and synchronous calls stay synchronous. Settings: KEEL_POD_IP, KEEL_POD_HOSTNAME, KEEL_HOSTS
 * (`name=address`, separated by spaces), KEEL_DNS (`host:port`), KEEL_DNS_SEARCH (separated by spaces). Nothing is
 * changed without its setting, or if this version of Node lacks the internals.
 */
'use strict';

const { KEEL_POD_IP: podIp, KEEL_POD_HOSTNAME: hostname, KEEL_DNS: server } = process.env;
const lowestPort = Number(process.env.KEEL_LOWEST_PORT ?? 0);
const MOVED_BY = 8000;
const ANY = new Set(['0.0.0.0', '::', '127.0.0.1', '::1']);
const NDOTS = 5;
/** Pause after the cluster's DNS did not answer, ms. */
const SILENCE_MS = 5000;

if (podIp) {
  attempt(liveAtPodIp);
  attempt(resolveNames);
}
if (hostname) attempt(beNamed);

/** Ignores errors: a program must run even if a change fails. */
function attempt(change) {
  try {
    change();
  } catch {}
}

function listed(variable) {
  return (process.env[variable] ?? '').split(' ').filter((part) => part !== '');
}

function binding(name) {
  const { noDeprecation } = process;
  // If Node reports deprecations, the program would be blamed for this one.
  process.noDeprecation = true;
  try {
    return process.binding(name);
  } finally {
    process.noDeprecation = noDeprecation;
  }
}

function liveAtPodIp() {
  const { TCP, TCPConnectWrap, constants } = binding('tcp_wrap');
  const { bind, bind6, connect, connect6 } = TCP.prototype;
  const { UV_ECONNREFUSED } = binding('uv');
  let serverType;

  function isServer(handle) {
    if (serverType === undefined) {
      const one = new TCP(constants.SERVER);
      serverType = one.getProviderType();
      one.close();
    }
    return handle.getProviderType() === serverType;
  }

  TCP.prototype.bind = function (address, ...rest) {
    return bind.call(this, ANY.has(address) && isServer(this) ? podIp : address, ...rest);
  };
  TCP.prototype.bind6 = function (address, port, ...rest) {
    return ANY.has(address) && isServer(this) ? bind.call(this, podIp, port) : bind6.call(this, address, port, ...rest);
  };
  TCP.prototype.connect = function (req, address, port) {
    if (typeof address !== 'string' || !address.startsWith('127.')) return connect.call(this, req, address, port);
    // Fails if the program has bound the socket itself, which is fine.
    bind.call(this, podIp, 0);
    if (address === '127.0.0.1') return connectLocal(this, req, port);
    return port < lowestPort
      ? connectEither(this, req, [address, port], [address, port + MOVED_BY])
      : connect.call(this, req, address, port);
  };
  TCP.prototype.connect6 = function (req, address, port) {
    if (address !== '::1') return connect6.call(this, req, address, port);
    bind.call(this, podIp, 0);
    return connectLocal(this, req, port);
  };

  /** Containers of a pod share localhost. A port that none of them serves may be the machine's. */
  function connectLocal(handle, req, port) {
    return connectEither(handle, req, [podIp, port], ['127.0.0.1', port]);
  }

  /** Connects to `first`, or to `second` if that refuses. */
  function connectEither(handle, req, first, second) {
    const { oncomplete } = req;
    req.oncomplete = function (status, ...rest) {
      if (status === UV_ECONNREFUSED) {
        const again = Object.assign(new TCPConnectWrap(), req, { oncomplete });
        const retry = () => connect.call(handle, again, ...second);
        // Linux reports the failed attempt once more; after that the socket is like new.
        if (retry() === 0 || retry() === 0) return;
      }
      oncomplete.call(this, status, ...rest);
    };
    return connect.call(handle, req, ...first);
  }
}

function resolveNames() {
  const cares = binding('cares_wrap');
  const { getaddrinfo, ChannelWrap } = cares;
  const hosts = new Map(listed('KEEL_HOSTS').map((entry) => entry.split('=')));
  const suffixes = server ? listed('KEEL_DNS_SEARCH') : [];
  const domain = suffixes.find((suffix) => suffixes.includes(`svc.${suffix}`));
  let resolver;
  let silentUntil = 0;
  if (server) useServer(ChannelWrap.prototype);

  cares.getaddrinfo = (req, name, family, ...rest) => {
    const machine = () => getaddrinfo.call(cares, req, name, family, ...rest);
    // The cluster has IPv4 addresses only.
    if (family === 6) return machine();
    if (hosts.has(name)) {
      process.nextTick(() => req.oncomplete(null, [hosts.get(name)]));
      return 0;
    }
    const names = Date.now() < silentUntil ? [] : candidates(name);
    if (names.length === 0) return machine();
    ask(names, (addresses) => {
      if (addresses !== null) return req.oncomplete(null, addresses);
      const err = machine();
      if (err) req.oncomplete(err, []);
    });
    return 0;
  };

  /** Full names under which the cluster may know it, the best first. */
  function candidates(name) {
    if (typeof name !== 'string' || name === '' || /(^|\.)localhost\.?$/.test(name)) return [];
    const isOurs = domain !== undefined && (name === domain || name.replace(/\.$/, '').endsWith(`.${domain}`));
    if (name.endsWith('.')) return isOurs ? [name] : [];
    const searched = suffixes.map((suffix) => `${name}.${suffix}`);
    const few = name.split('.').length <= NDOTS;
    return few ? [...searched, ...(isOurs ? [name] : [])] : [...(isOurs ? [name] : []), ...searched];
  }

  /** Asks for all names at once; the first one that has addresses wins. */
  function ask(names, done) {
    resolver ??= new (require('node:dns').Resolver)({ timeout: 1000, tries: 2 });
    const answers = names.map(() => undefined);
    let over = false;
    names.forEach((name, i) => {
      resolver.resolve4(name, (err, addresses) => {
        if (over) return;
        if (err && err.code !== 'ENOTFOUND' && err.code !== 'ENODATA') silentUntil = Date.now() + SILENCE_MS;
        answers[i] = err || addresses.length === 0 ? null : addresses;
        const found = answers.find((answer) => answer !== null);
        if (found === undefined && answers.includes(undefined)) return;
        over = true;
        done(found ?? null);
      });
    });
  }
}

/** Makes resolvers ask the cluster's DNS until the program sets other servers. */
function useServer(channel) {
  const [, host, port] = /^(.*?)(?::(\d+))?$/.exec(server);
  const told = new WeakSet();
  const { setServers } = channel;
  channel.setServers = function (servers) {
    told.add(this);
    return setServers.call(this, servers);
  };
  for (const name of Object.keys(channel)) {
    if (!/^(query|get)/.test(name)) continue;
    const method = channel[name];
    channel[name] = function (...args) {
      if (!told.has(this)) this.setServers([[4, host, Number(port ?? 53)]]);
      return method.apply(this, args);
    };
  }
}

function beNamed() {
  const os = require('node:os');
  const named = () => hostname;
  named[Symbol.toPrimitive] = named;
  Object.defineProperty(named, 'name', { value: 'hostname' });
  os.hostname = named;
  require('node:module').syncBuiltinESMExports();
}
