import { readdirSync, readFileSync } from 'node:fs';
import type { Metrics } from './pulled.js';

const MICRO = 1e-6;

/**
 * Metrics of the process, with the names of Prometheus' own clients. `etcdctl check datascale` and the dashboards read
 * process_resident_memory_bytes. Without /proc, the values that come from it stay 0, and the open-file limit is unknown.
 */
export function processMetrics(metrics: Metrics): void {
  const [usedFiles, fileLimit] = [metrics.shared(openFiles), metrics.shared(maxFiles)];
  const startedAt = Date.now() / 1000 - process.uptime();
  metrics.counter('process_cpu_seconds_total', 'Total user and system CPU time spent in seconds.', () => {
    const { user, system } = process.cpuUsage();
    return (user + system) * MICRO;
  });
  metrics.gauge('process_resident_memory_bytes', 'Resident memory size in bytes.', () => process.memoryUsage.rss());
  metrics.gauge('process_virtual_memory_bytes', 'Virtual memory size in bytes.', virtualBytes);
  metrics.gauge(
    'process_virtual_memory_max_bytes',
    'Maximum amount of virtual memory available in bytes.',
    maxVirtualBytes,
  );
  metrics.gauge('process_open_fds', 'Number of open file descriptors.', usedFiles);
  metrics.gauge('process_max_fds', 'Maximum number of open file descriptors.', fileLimit);
  metrics.gauge(
    'process_start_time_seconds',
    'Start time of the process since unix epoch in seconds.',
    () => startedAt,
  );
  metrics.gauge('os_fd_used', 'The number of used file descriptors.', usedFiles);
  metrics.gauge('os_fd_limit', 'The file descriptor limit.', fileLimit);
}

/** Limit of virtual memory; 2^64 if there is none, as in Go's client. */
function maxVirtualBytes(): number {
  const limit = Number(/^Max address space\s+(\d+)/m.exec(read('/proc/self/limits'))?.[1]);
  return Number.isNaN(limit) ? 2 ** 64 : limit;
}

function virtualBytes(): number {
  const kilobytes = /^VmSize:\s*(\d+) kB$/m.exec(read('/proc/self/status'))?.[1];
  return Number(kilobytes ?? 0) * 1024;
}

/** Limit of open files; Infinity if there is none or it is unknown. */
export function maxFiles(): number {
  const limit = /^Max open files\s+(\S+)/m.exec(read('/proc/self/limits'))?.[1] ?? 'unlimited';
  return limit === 'unlimited' ? Number.POSITIVE_INFINITY : Number(limit);
}

function openFiles(): number {
  try {
    // Minus one for the folder itself, which is open during the read.
    return readdirSync('/proc/self/fd').length - 1;
  } catch {
    return 0;
  }
}

function read(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return '';
  }
}
