/*
 * This library is preloaded into User-mode Linux. Debian 12's build restores a process's vector registers from a buffer of a fixed
 * size, but the host's kernel accepts only a whole XSAVE area. That area is larger on processors with AMX, so the guest panics at boot.
 * The library pads the buffer with zeros, which is the state of AMX registers that were never used.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <elf.h>
#include <linux/ptrace.h>
#include <string.h>
#include <sys/uio.h>

/* The host's kernel ignores what lies beyond its XSAVE area. The guest has one CPU, so one buffer is enough. */
static char padded[64 * 1024];
static long (*libc_ptrace)(int, pid_t, void *, void *);

long ptrace(int request, pid_t pid, void *address, void *data) {
  if (libc_ptrace == NULL) libc_ptrace = dlsym(RTLD_NEXT, "ptrace");
  if (request != PTRACE_SETREGSET || (long)address != NT_X86_XSTATE) return libc_ptrace(request, pid, address, data);
  const struct iovec *registers = data;
  struct iovec whole = {padded, sizeof padded};
  memcpy(padded, registers->iov_base, registers->iov_len);
  return libc_ptrace(request, pid, address, &whole);
}
