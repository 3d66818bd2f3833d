// disk FILE PROGRAM [ARGUMENT...]: runs the program on a disk whose syncs take as many milliseconds as FILE says, and hang
// while it says "hang". The wait takes the place of the sync. seccomp catches the calls, since etcd is linked statically.
#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

/** SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV (Linux 5.19): only a fatal signal ends the wait, as with a real disk. */
#define KILLABLE (1 << 5)
/** SECCOMP_IOCTL_NOTIF_SET_FLAGS with SYNC_WAKE_UP (Linux 6.6): a sync stays quick on a busy machine. */
#define SET_FLAGS _IOW('!', 4, __u64)
#define SYNC_WAKE_UP 1UL

static int calls, setting;

/** @returns milliseconds, or -1 while the disk hangs */
static int sync_ms(void) {
  char text[16] = {0};
  return pread(setting, text, sizeof text - 1, 0) > 0 && text[0] == 'h' ? -1 : atoi(text);
}

static void *answer(void *argument) {
  struct seccomp_notif *call = argument;
  int ms = sync_ms();
  for (; ms < 0; ms = sync_ms()) usleep(10000);
  if (ms > 0) usleep(1000 * ms);
  ioctl(calls, SECCOMP_IOCTL_NOTIF_SEND, &(struct seccomp_notif_resp){.id = call->id});
  free(call);
  return NULL;
}

int main(int argc, char **argv) {
  if (argc < 3) errx(2, "usage: disk FILE PROGRAM [ARGUMENT...]");
  if ((setting = open(argv[1], O_RDONLY | O_CLOEXEC)) < 0) err(1, "%s", argv[1]);
  struct sock_filter code[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 0, 1),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  };
  struct sock_fprog filter = {sizeof code / sizeof code[0], code};
  calls = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER | KILLABLE, &filter);
  if (calls < 0) err(1, "seccomp (Linux 5.19 or newer is needed)");
  ioctl(calls, SET_FLAGS, SYNC_WAKE_UP);
  // The parent becomes the program, so that signals for the member reach it.
  if (fork() != 0) {
    execvp(argv[2], argv + 2);
    err(1, "%s", argv[2]);
  }
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  for (;;) {
    struct seccomp_notif *call = calloc(1, sizeof *call);
    pthread_t thread;
    if (ioctl(calls, SECCOMP_IOCTL_NOTIF_RECV, call) < 0) free(call);
    else if (sync_ms() == 0 || pthread_create(&thread, NULL, answer, call) != 0) answer(call);
    else pthread_detach(thread);
  }
}
