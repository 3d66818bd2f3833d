/** Keeps passwords and keys out of the log. */

/**
 * Hides a URL that has a user or a query. --backup-url is refused for those, which are likely to be keys for S3.
 * Also hides a secret key that was given in place of a public one.
 */
export function withoutCredentials(arg: string): string {
  if (/AGE-SECRET-KEY-/i.test(arg)) return arg.replace(/(AGE-SECRET-KEY-).*/is, '$1***');
  const at = arg.indexOf('://');
  return at >= 0 && /[@?]/.test(arg.slice(at)) ? `${arg.slice(0, at)}://***` : arg;
}

/** Returns a command line without its credentials, and without the values of flags whose names end in `password`. */
export function redactedArgs(args: readonly string[]): string[] {
  return args.map((arg, i) =>
    /^-[\w-]*password$/.test(args[i - 1] ?? '')
      ? '***'
      : withoutCredentials(arg.replace(/^(-[\w-]*password=).*/s, '$1***')),
  );
}

/** Returns an unknown variable as NAME=value. Only its name can tell that it holds a secret, as Bitnami's ETCD_ROOT_PASSWORD does. */
export function redactedVariable(name: string, value = ''): string {
  return `${name}=${/PAS+W|PASS|PWD|SECRET|TOKEN|KEY|USER|CRED|AUTH/i.test(name) ? '***' : withoutCredentials(value)}`;
}
