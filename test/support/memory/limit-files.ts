const SCRIPT = `
  limit=$1; shift
  mount -t tmpfs none /sys/fs/cgroup || exit 2
  v1=/sys/fs/cgroup/memory v2=/sys/fs/cgroup
  for dir in $v1 "$v1$(sed -n 's/^[0-9]*:memory://p' /proc/self/cgroup)"; do
    mkdir -p "$dir"; echo $limit | tee "$dir/memory.limit_in_bytes" > "$dir/memory.soft_limit_in_bytes"
  done
  for dir in $v2 "$v2$(sed -n 's/^0:://p' /proc/self/cgroup)"; do
    mkdir -p "$dir"; echo $limit | tee "$dir/memory.max" > "$dir/memory.high"
  done
  exec "$@"`;

/**
 * Returns the start of a command line whose program is told of a memory limit, by cgroup v1 or v2. No limit is set: in a
 * mount namespace of its own, the program finds stand-ins for the files.
 */
export function toldOfLimit(bytes: number): [string, ...string[]] {
  return ['unshare', '--map-root-user', '--mount', 'sh', '-c', SCRIPT, 'sh', String(bytes)];
}
