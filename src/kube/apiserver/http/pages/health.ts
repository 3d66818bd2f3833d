/** /healthz, /livez and /readyz. */
import { ApiError } from '../../../api/api-error.js';
import type { Exchange } from '../exchange.js';
import { isTrue } from '../request-info.js';
import { respondText } from '../respond.js';

export interface HealthCheck {
  readonly name: string;
  /** Checked by /readyz only. */
  readonly readyOnly?: boolean;
  /** Not checked by /livez, since a slow start is no reason for a restart. envtest waits for /healthz. */
  readonly isAboutStart?: boolean;
  /** Rejects with the reason if the check fails. @param endpoint healthz, livez or readyz */
  check(endpoint: string): Promise<void>;
}

/** Timeout of a check, in ms. */
const PATIENCE_MS = 5000;
const ENDPOINTS = ['healthz', 'livez', 'readyz'];

export function isHealthPath(path: string): boolean {
  return ENDPOINTS.includes(path.split('/', 2)[1] ?? '');
}

export class HealthPages {
  readonly #checks: readonly HealthCheck[];
  readonly #now: () => number;

  constructor(checks: readonly HealthCheck[], now: () => number) {
    this.#checks = [{ name: 'ping', check: async () => {} }, ...checks];
    this.#now = now;
  }

  /** @returns false if the path is no health endpoint */
  async handle(exchange: Exchange): Promise<boolean> {
    const [, endpoint = '', name, ...more] = exchange.info.path.split('/');
    if (!ENDPOINTS.includes(endpoint) || more.length > 0) return false;
    const checks = this.#checks.filter(
      ({ readyOnly, isAboutStart }) => endpoint === 'readyz' || !(readyOnly || (isAboutStart && endpoint === 'livez')),
    );
    if (name !== undefined && name !== '') {
      const one = checks.find((check) => check.name === name);
      if (one === undefined) return false;
      await this.#answer(exchange, endpoint, [one], false);
      return true;
    }
    const excluded = new Set(exchange.info.query.getAll('exclude'));
    const rest = checks.filter((one) => !excluded.has(one.name));
    await this.#answer(exchange, endpoint, rest, isTrue(exchange.info.query.get('verbose')));
    return true;
  }

  async #answer(exchange: Exchange, endpoint: string, checks: readonly HealthCheck[], verbose: boolean): Promise<void> {
    const results = await Promise.all(checks.map((one) => this.#passes(one, endpoint)));
    const failed = checks.filter((_, i) => !results[i]);
    const lines = checks.map((one, i) => (results[i] ? `[+]${one.name} ok` : `[-]${one.name} failed: reason withheld`));
    const headers = { 'X-Content-Type-Options': 'nosniff' };
    if (failed.length > 0) {
      return respondText(exchange, 500, `${lines.join('\n')}\n${endpoint} check failed\n`, headers);
    }
    if (verbose) return respondText(exchange, 200, `${lines.join('\n')}\n${endpoint} check passed\n`, headers);
    respondText(exchange, 200, 'ok', headers);
  }

  async #passes(one: HealthCheck, endpoint: string): Promise<boolean> {
    let timer: ReturnType<typeof setTimeout> | undefined;
    const late = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(new ApiError(504, 'Timeout', `${one.name} at ${this.#now()}`)), PATIENCE_MS);
    });
    try {
      await Promise.race([one.check(endpoint), late]);
      return true;
    } catch {
      // The response omits the reason, which the failed component logs.
      return false;
    } finally {
      clearTimeout(timer);
    }
  }
}
