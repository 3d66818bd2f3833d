// line TAP TAP MS LOSS: makes two tap devices, and passes packets from one to the other after MS milliseconds. LOSS percent are dropped.
// Not every kernel has netem. Segments of up to 64 KiB pass whole, so a fast transfer costs little CPU and loses nothing.
#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

struct packet {
  struct packet *next;
  double due;
  int to, length;
  char bytes[];
};

static double now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1e3 + time.tv_nsec / 1e6;
}

static struct pollfd tap(const char *name) {
  struct ifreq request = {.ifr_flags = IFF_TAP | IFF_NO_PI | IFF_VNET_HDR};
  strncpy(request.ifr_name, name, IFNAMSIZ - 1);
  int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (fd < 0 || ioctl(fd, TUNSETIFF, &request) < 0 || ioctl(fd, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4) < 0) err(1, "%s", name);
  return (struct pollfd){.fd = fd, .events = POLLIN};
}

int main(int argc, char **argv) {
  if (argc != 5) errx(2, "usage: line TAP TAP MS LOSS");
  struct pollfd ends[] = {tap(argv[1]), tap(argv[2])};
  // The caller waits for this process to end, and then the devices exist.
  if (daemon(1, 0) < 0) err(1, "daemon");
  static char buffer[1 << 17];
  struct packet *first = NULL, *last = NULL;
  for (;;) {
    while (first && first->due <= now()) {
      struct packet *sent = first;
      if (write(sent->to, sent->bytes, sent->length) < 0) warn("packet dropped");
      first = sent->next;
      free(sent);
    }
    double wait = first ? first->due - now() : 0;
    poll(ends, 2, !first ? -1 : wait > 0 ? (int)wait + 1 : 0);
    for (int i = 0, length; i < 2; i++) {
      while ((length = read(ends[i].fd, buffer, sizeof buffer)) > 0) {
        if (100 * drand48() < atof(argv[4])) continue;
        struct packet *got = malloc(sizeof *got + length);
        *got = (struct packet){NULL, now() + atof(argv[3]), ends[1 - i].fd, length};
        memcpy(got->bytes, buffer, length);
        last = *(first ? &last->next : &first) = got;
      }
    }
  }
}
