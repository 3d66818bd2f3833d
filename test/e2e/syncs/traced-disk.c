// traced-disk ROOT ORDER TRACE PROGRAM [ARGUMENT...]: runs the program, and appends a line to TRACE for each of its system calls
// that changes a file below ROOT, syncs a file, prints to stdout or sends on a socket. traced-disks.ts describes the lines.
// seccomp catches the calls, so it does not matter which library makes them. The file ORDER may hold one of these orders:
//   hold PATTERN     the syncs of matching paths wait until the order changes
//   fail N PATTERN   the Nth sync of a matching path fails with EIO
//   full             each write below ROOT fails with ENOSPC
#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

/** SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV (Linux 5.19): only a fatal signal ends the wait, as with a real disk. */
#define KILLABLE (1 << 5)
/** SECCOMP_IOCTL_NOTIF_SET_FLAGS with SYNC_WAKE_UP (Linux 6.6): a call stays quick on a busy machine. */
#define SET_FLAGS _IOW('!', 4, __u64)
#define SYNC_WAKE_UP 1UL
/** This wait takes the place of a sync. A program that does not wait for the sync makes its next call meanwhile. */
#define SYNC_MICROSECONDS 3000

static const int CAUGHT[] = {
    SYS_fsync,    SYS_fdatasync, SYS_write,     SYS_writev,    SYS_pwrite64, SYS_pwritev,
    SYS_pwritev2, SYS_sendmsg,   SYS_sendto,    SYS_ftruncate, SYS_sendfile, SYS_copy_file_range,
    SYS_openat,   SYS_mkdirat,   SYS_renameat2, SYS_renameat,  SYS_unlinkat,
#ifdef SYS_open
    SYS_open,     SYS_mkdir,     SYS_rename,    SYS_unlink,    SYS_rmdir,
#endif
};
#define CAUGHT_COUNT (sizeof CAUGHT / sizeof CAUGHT[0])

typedef struct {
  __u64 id;
  int thread;
  bool fails;
  char path[PATH_MAX];
} Sync;

static const char *root, *order_file;
static int calls, trace;

static void record(int thread, const char *call, const char *path, const char *to) {
  char line[3 * PATH_MAX];
  bool is_main = syscall(SYS_tgkill, thread, thread, 0) == 0;
  int length = snprintf(line, sizeof line, "%s\t%d\t%s\t%s\n", call, is_main ? 0 : thread, path, to);
  if (write(trace, line, length) != length) err(1, "trace");
}

static bool is_watched(const char *path) { return strncmp(path, root, strlen(root)) == 0; }

static bool exists(const char *path) { return faccessat(AT_FDCWD, path, F_OK, AT_SYMLINK_NOFOLLOW) == 0; }

static bool path_of_descriptor(int thread, int fd, char *path) {
  char link[64];
  snprintf(link, sizeof link, "/proc/%d/fd/%d", thread, fd);
  ssize_t length = readlink(link, path, PATH_MAX - 1);
  if (length > 0) path[length] = 0;
  return length > 0;
}

/** Reads a path from the thread's memory, and resolves its directory as the thread would. @returns whether it is below the root */
static bool watched_path(int thread, int directory, __u64 address, char *path) {
  char given[PATH_MAX] = {0}, full[2 * PATH_MAX];
  snprintf(full, sizeof full, "/proc/%d/mem", thread);
  int memory = open(full, O_RDONLY);
  ssize_t length = pread(memory, given, sizeof given - 1, address);
  close(memory);
  if (length <= 0) return false;
  if (strncmp(given, "/proc/self/", 11) == 0) snprintf(full, sizeof full, "/proc/%d/%s", thread, given + 11);
  else if (given[0] == '/') strcpy(full, given);
  else if (directory == AT_FDCWD) snprintf(full, sizeof full, "/proc/%d/cwd/%s", thread, given);
  else snprintf(full, sizeof full, "/proc/%d/fd/%d/%s", thread, directory, given);
  char *name = strrchr(full, '/');
  *name++ = 0;
  if (realpath(full, path) == NULL) return false;
  snprintf(path + strlen(path), PATH_MAX - strlen(path), "/%s", name);
  return is_watched(path);
}

static void read_order(char *order) {
  int fd = open(order_file, O_RDONLY);
  ssize_t length = read(fd, order, PATH_MAX - 1);
  close(fd);
  order[length > 0 ? length : 0] = 0;
}

/** @returns the error with which the write must fail, or 0 */
static int on_write(int thread, int fd, const char *kind) {
  char path[PATH_MAX], order[PATH_MAX];
  if (fd == STDERR_FILENO || !path_of_descriptor(thread, fd, path)) return 0;
  if (fd == STDOUT_FILENO) record(thread, "print", "", "");
  else if (strncmp(path, "socket:", 7) == 0) record(thread, "send", "", "");
  else if (is_watched(path) && exists(path)) {
    read_order(order);
    if (strcmp(order, "full") == 0) return ENOSPC;
    record(thread, kind, path, "");
  }
  return 0;
}

static void on_open(int thread, int directory, __u64 address, int flags) {
  char path[PATH_MAX];
  if (!(flags & (O_CREAT | O_TRUNC)) || !watched_path(thread, directory, address, path)) return;
  if (!exists(path)) record(thread, "create", path, "");
  else if (flags & O_TRUNC) record(thread, "write", path, "");
}

static void on_mkdir(int thread, int directory, __u64 address) {
  char path[PATH_MAX];
  if (watched_path(thread, directory, address, path) && !exists(path)) record(thread, "mkdir", path, "");
}

static void on_delete(int thread, int directory, __u64 address) {
  char path[PATH_MAX];
  if (watched_path(thread, directory, address, path) && exists(path)) record(thread, "delete", path, "");
}

static void on_rename(int thread, int from_directory, __u64 from_address, int to_directory, __u64 to_address) {
  char from[PATH_MAX], to[PATH_MAX];
  if (!watched_path(thread, from_directory, from_address, from) || !exists(from)) return;
  if (watched_path(thread, to_directory, to_address, to)) record(thread, "rename", from, to);
}

static bool is_held(const char *path) {
  char order[PATH_MAX];
  read_order(order);
  return strncmp(order, "hold ", 5) == 0 && fnmatch(order + 5, path, FNM_EXTMATCH) == 0;
}

/** Only one sync fails, as on Linux: the next one succeeds, although the data is lost. */
static bool is_to_fail(const char *path) {
  static int matches;
  char order[PATH_MAX], pattern[PATH_MAX];
  int nth;
  read_order(order);
  return sscanf(order, "fail %d %[^\n]", &nth, pattern) == 2 && fnmatch(pattern, path, FNM_EXTMATCH) == 0 && ++matches == nth;
}

static void *finish_sync(void *argument) {
  Sync *sync = argument;
  usleep(SYNC_MICROSECONDS);
  if (is_held(sync->path)) {
    record(sync->thread, "held", sync->path, "");
    while (is_held(sync->path)) usleep(SYNC_MICROSECONDS);
  }
  record(sync->thread, sync->fails ? "failed" : "synced", sync->path, "");
  ioctl(calls, SECCOMP_IOCTL_NOTIF_SEND, &(struct seccomp_notif_resp){.id = sync->id, .error = sync->fails ? -EIO : 0});
  free(sync);
  return NULL;
}

/** @returns false if the descriptor is not open, which the kernel then reports */
static bool begin_sync(const struct seccomp_notif *call) {
  Sync begun = {.id = call->id, .thread = call->pid};
  if (!path_of_descriptor(begun.thread, call->data.args[0], begun.path)) return false;
  begun.fails = is_to_fail(begun.path);
  record(begun.thread, "sync", begun.path, "");
  pthread_t thread;
  if (pthread_create(&thread, NULL, finish_sync, memcpy(malloc(sizeof begun), &begun, sizeof begun)) != 0) errx(1, "no thread");
  pthread_detach(thread);
  return true;
}

static void handle(const struct seccomp_notif *call) {
  const __u64 *args = call->data.args;
  int thread = call->pid, error = 0;
  switch (call->data.nr) {
    case SYS_fsync:
    case SYS_fdatasync:
      if (begin_sync(call)) return;
      break;
    case SYS_openat: on_open(thread, args[0], args[1], args[2]); break;
    case SYS_mkdirat: on_mkdir(thread, args[0], args[1]); break;
    case SYS_unlinkat: on_delete(thread, args[0], args[1]); break;
    case SYS_renameat:
    case SYS_renameat2: on_rename(thread, args[0], args[1], args[2], args[3]); break;
#ifdef SYS_open
    case SYS_open: on_open(thread, AT_FDCWD, args[0], args[1]); break;
    case SYS_mkdir: on_mkdir(thread, AT_FDCWD, args[0]); break;
    case SYS_rename: on_rename(thread, AT_FDCWD, args[0], AT_FDCWD, args[1]); break;
    case SYS_unlink:
    case SYS_rmdir: on_delete(thread, AT_FDCWD, args[0]); break;
#endif
    case SYS_copy_file_range: error = on_write(thread, args[2], "write"); break;
    case SYS_ftruncate: error = on_write(thread, args[0], "truncate"); break;
    default: error = on_write(thread, args[0], "write");
  }
  int flags = error == 0 ? SECCOMP_USER_NOTIF_FLAG_CONTINUE : 0;
  ioctl(calls, SECCOMP_IOCTL_NOTIF_SEND, &(struct seccomp_notif_resp){.id = call->id, .error = -error, .flags = flags});
}

static int catch_calls(void) {
  struct sock_filter code[2 * CAUGHT_COUNT + 4] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
      // Work in an io_uring would pass unseen. Without one, libuv makes system calls.
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_io_uring_setup, 0, 1),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
  };
  int length = 3;
  for (size_t i = 0; i < CAUGHT_COUNT; i++) {
    code[length++] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, CAUGHT[i], 0, 1);
    code[length++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF);
  }
  code[length++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  return syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER | KILLABLE, &(struct sock_fprog){length, code});
}

/** A message that passes one descriptor over a socket. */
typedef struct {
  struct cmsghdr header;
  int fd;
} PassedDescriptor;

static void supervise(void) {
  ioctl(calls, SET_FLAGS, SYNC_WAKE_UP);
  record(getpid(), "start", "", "");
  for (;;) {
    struct seccomp_notif call = {0};
    if (ioctl(calls, SECCOMP_IOCTL_NOTIF_RECV, &call) == 0) handle(&call);
  }
}

int main(int argc, char **argv) {
  if (argc < 5) errx(2, "usage: traced-disk ROOT ORDER TRACE PROGRAM [ARGUMENT...]");
  root = argv[1];
  order_file = argv[2];
  if ((trace = open(argv[3], O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600)) < 0) err(1, "%s", argv[3]);
  // The supervisor must not be under the filter itself, so it is forked first and gets the filter's descriptor over a socket.
  int link[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, link) != 0) err(1, "socketpair");
  PassedDescriptor passed = {{.cmsg_len = CMSG_LEN(sizeof(int)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS}};
  struct iovec byte = {(char[]){0}, 1};
  struct msghdr message = {.msg_iov = &byte, .msg_iovlen = 1, .msg_control = &passed, .msg_controllen = sizeof passed};
  pid_t program = getpid(), supervisor = fork();
  if (supervisor == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    close(link[1]);
    if (getppid() != program || recvmsg(link[0], &message, 0) <= 0) return 1;
    calls = passed.fd;
    supervise();
  }
  prctl(PR_SET_PTRACER, supervisor);
  if ((passed.fd = catch_calls()) < 0) err(1, "seccomp (Linux 5.19 or newer is needed)");
  // The filter catches sendmsg, but not sendmmsg.
  sendmmsg(link[1], &(struct mmsghdr){message}, 1, 0);
  // The parent becomes the program, so that signals for the member reach it.
  execvp(argv[4], argv + 4);
  err(1, "%s", argv[4]);
}
