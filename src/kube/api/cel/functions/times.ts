/** Parts of timestamps and durations. */

import type { Meter } from '../run.js';
import { localDate } from '../times.js';
import type { Span, Time, Value } from '../values.js';
import { Failure } from '../values.js';
import type { Overload } from './overload.js';
import { fn } from './overload.js';

const DAY_MS = 86_400_000;
/** Zones take longer here than upstream, where the cost is 1. */
const ZONE_COST = 20;
const PARTS: Readonly<Record<string, (date: Date) => number>> = {
  getFullYear: (date) => date.getUTCFullYear(),
  getMonth: (date) => date.getUTCMonth(),
  getDate: (date) => date.getUTCDate(),
  getDayOfMonth: (date) => date.getUTCDate() - 1,
  getDayOfWeek: (date) => date.getUTCDay(),
  getDayOfYear: (date) => Math.floor((date.getTime() - Date.UTC(date.getUTCFullYear(), 0)) / DAY_MS),
  getHours: (date) => date.getUTCHours(),
  getMinutes: (date) => date.getUTCMinutes(),
  getSeconds: (date) => date.getUTCSeconds(),
  getMilliseconds: (date) => date.getUTCMilliseconds(),
};
const UNITS = {
  getHours: 3600_000_000_000n,
  getMinutes: 60_000_000_000n,
  getSeconds: 1_000_000_000n,
  getMilliseconds: 1_000_000n,
};

export const times: readonly Overload[][] = [
  ...Object.entries(PARTS).flatMap(([name, part]) => {
    const call = (time: Time, zone: string | Meter): Value => {
      const date = localDate(time, typeof zone === 'string' ? zone : '');
      return date === undefined ? new Failure(`unknown time zone ${String(zone)}`) : BigInt(part(date));
    };
    return [fn(`(timestamp).${name}() int`, call), fn(`(timestamp).${name}(string) int`, call, () => ZONE_COST)];
  }),
  ...Object.entries(UNITS).map(([name, unit]) => fn(`(duration).${name}() int`, ({ nanos }: Span) => nanos / unit)),
];
