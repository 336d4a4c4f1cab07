// slow-volume IMAGE MOUNTPOINT CONTROL
//
// Behaves like a cloud volume: it serves IMAGE over FUSE as MOUNTPOINT/disk, for a loop device with direct I/O. Reads and
// writes share a budget of operations and of bytes per second, and each read takes a fixed latency on top. Requests overlap
// freely. A cgroup can throttle a disk too, but cannot add latency.
//
// Writes stay in this process's memory, so every run begins with the same IMAGE without copying it. The program returns once
// MOUNTPOINT is mounted, and serves in the background until it is unmounted. The protocol is described in fuse(4).
#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define SECOND_NS 1000000000LL
/** An idle volume saves up its budget for this long. */
#define BURST_NS 20000000
#define PAGE_BYTES 4096
#define REQUEST_BYTES_MAX (1 << 20)
/** Far more than a loop device has in flight. */
#define QUEUE_LENGTH 4096
#define DISK_NODE 2
#define CACHE_SECONDS 86400

/** The layout of the file CONTROL. volume.mjs writes the limits, where 0 means none, and reads the counters. */
static volatile struct {
  int64_t iops, bytes_per_second, read_latency_us;
  int64_t reads, read_bytes;
} *control;

struct job {
  int64_t due_ns;
  uint64_t id, offset;
  uint32_t size;
};

/** Reads and writes have a queue each, so that both are in the order of their due times. */
static struct queue {
  struct job jobs[QUEUE_LENGTH];
  unsigned head, tail;
} reads, writes;

static int fuse;
static char *image;
static off_t image_bytes;

static int64_t now_ns(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * SECOND_NS + time.tv_nsec;
}

static void reply(uint64_t id, int error, void *body, size_t size) {
  struct fuse_out_header header = {.len = sizeof header + size, .error = -error, .unique = id};
  struct iovec parts[] = {{&header, sizeof header}, {body, size}};
  // ENOENT: the request was interrupted.
  if (writev(fuse, parts, 2) < 0 && errno != ENOENT) err(1, "reply");
}

/** Charges `amount` to a budget that is spent until `*spent_ns`. Returns when the budget has covered it. */
static int64_t charge(int64_t *spent_ns, int64_t amount, int64_t per_second) {
  int64_t now = now_ns();
  if (per_second == 0) return now;
  if (*spent_ns < now - BURST_NS) *spent_ns = now - BURST_NS;
  *spent_ns += amount * SECOND_NS / per_second;
  return *spent_ns > now ? *spent_ns : now;
}

static void enqueue(struct queue *queue, struct job job, int64_t latency_us) {
  static int64_t operations_spent_ns, bytes_spent_ns;
  int64_t by_operations = charge(&operations_spent_ns, 1, control->iops);
  int64_t by_bytes = charge(&bytes_spent_ns, job.size, control->bytes_per_second);
  job.due_ns = (by_operations > by_bytes ? by_operations : by_bytes) + latency_us * 1000;
  queue->jobs[queue->tail++ % QUEUE_LENGTH] = job;
}

/** Completes the jobs that are due. Returns the time until the next one is, or a second if there is none. */
static int64_t complete(struct queue *queue) {
  for (; queue->head != queue->tail; queue->head++) {
    struct job *job = &queue->jobs[queue->head % QUEUE_LENGTH];
    int64_t left_ns = job->due_ns - now_ns();
    if (left_ns > 0) return left_ns;
    struct fuse_write_out written = {.size = job->size};
    if (queue == &reads) reply(job->id, 0, image + job->offset, job->size);
    else reply(job->id, 0, &written, sizeof written);
  }
  return SECOND_NS;
}

static struct fuse_attr attributes_of(uint64_t node) {
  if (node == FUSE_ROOT_ID) return (struct fuse_attr){.ino = node, .nlink = 1, .mode = S_IFDIR | 0700};
  return (struct fuse_attr){.ino = node, .nlink = 1, .mode = S_IFREG | 0600, .size = image_bytes};
}

static void serve(struct fuse_in_header *request) {
  uint64_t id = request->unique;
  void *body = request + 1;
  switch (request->opcode) {
    case FUSE_INIT: {
      struct fuse_init_out out = {
          .major = 7,
          .minor = 31,
          .flags = FUSE_ASYNC_READ | FUSE_ASYNC_DIO | FUSE_BIG_WRITES | FUSE_MAX_PAGES,
          .max_background = 512,
          .congestion_threshold = 512,
          .max_write = REQUEST_BYTES_MAX,
          .max_pages = REQUEST_BYTES_MAX / PAGE_BYTES,
      };
      reply(id, 0, &out, sizeof out);
      break;
    }
    case FUSE_LOOKUP: {
      struct fuse_entry_out out = {.nodeid = DISK_NODE, .attr = attributes_of(DISK_NODE)};
      out.entry_valid = out.attr_valid = CACHE_SECONDS;
      reply(id, 0, &out, sizeof out);
      break;
    }
    case FUSE_GETATTR:
    case FUSE_SETATTR: {
      struct fuse_attr_out out = {.attr_valid = CACHE_SECONDS, .attr = attributes_of(request->nodeid)};
      reply(id, 0, &out, sizeof out);
      break;
    }
    case FUSE_OPEN: {
      struct fuse_open_out out = {.open_flags = FOPEN_DIRECT_IO};
      reply(id, 0, &out, sizeof out);
      break;
    }
    case FUSE_STATFS: {
      struct fuse_statfs_out out = {.st = {.bsize = PAGE_BYTES, .namelen = 255}};
      reply(id, 0, &out, sizeof out);
      break;
    }
    case FUSE_READ: {
      struct fuse_read_in *in = body;
      control->reads++;
      control->read_bytes += in->size;
      enqueue(&reads, (struct job){.id = id, .offset = in->offset, .size = in->size}, control->read_latency_us);
      break;
    }
    case FUSE_WRITE: {
      struct fuse_write_in *in = body;
      memcpy(image + in->offset, in + 1, in->size);
      enqueue(&writes, (struct job){.id = id, .size = in->size}, 0);
      break;
    }
    case FUSE_FSYNC:
    case FUSE_FLUSH:
    case FUSE_RELEASE:
    case FUSE_DESTROY:
      reply(id, 0, NULL, 0);
      break;
    case FUSE_FORGET:
    case FUSE_BATCH_FORGET:
    case FUSE_INTERRUPT:
      break;  // these have no reply
    default:
      reply(id, ENOSYS, NULL, 0);
  }
}

static int open_or_exit(const char *path, int flags) {
  int file = open(path, flags);
  if (file < 0) err(1, "%s", path);
  return file;
}

static void *map_or_exit(int file, size_t size, int flags) {
  void *address = mmap(NULL, size, PROT_READ | PROT_WRITE, flags, file, 0);
  if (address == MAP_FAILED) err(1, "mmap");
  return address;
}

/** Maps the image and loads all but its holes, so that the real disk adds no latency later. */
static void load_image(const char *path) {
  int file = open_or_exit(path, O_RDONLY);
  image_bytes = lseek(file, 0, SEEK_END);
  image = map_or_exit(file, image_bytes, MAP_PRIVATE | MAP_NORESERVE);
  for (off_t at = 0; (at = lseek(file, at, SEEK_DATA)) >= 0;)
    for (off_t end = lseek(file, at, SEEK_HOLE); at < end; at += PAGE_BYTES) (void)*(volatile char *)(image + at);
}

int main(int count, char **arguments) {
  if (count != 4) errx(2, "usage: slow-volume IMAGE MOUNTPOINT CONTROL");
  load_image(arguments[1]);
  control = map_or_exit(open_or_exit(arguments[3], O_RDWR), sizeof *control, MAP_SHARED);
  fuse = open_or_exit("/dev/fuse", O_RDWR | O_NONBLOCK);
  char options[80];
  snprintf(options, sizeof options, "fd=%d,rootmode=40000,user_id=0,group_id=0", fuse);
  if (mount("slow-volume", arguments[2], "fuse", 0, options) < 0) err(1, "mount");
  // In its own session, it outlives a Ctrl-C, and so can serve the unmount that follows.
  if (daemon(0, 0) < 0) err(1, "daemon");
  prctl(PR_SET_TIMERSLACK, 1000);
  // Otherwise its allocations could wait for the writes that it has to serve.
  prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0);

  static uint64_t request[(REQUEST_BYTES_MAX + FUSE_MIN_READ_BUFFER) / sizeof(uint64_t)];
  for (;;) {
    int64_t read_ns = complete(&reads), write_ns = complete(&writes);
    int64_t wait_ns = read_ns < write_ns ? read_ns : write_ns;
    struct timespec timeout = {wait_ns / SECOND_NS, wait_ns % SECOND_NS};
    if (read(fuse, request, sizeof request) > 0) serve((void *)request);
    else if (errno == ENODEV) return 0;  // unmounted
    else ppoll(&(struct pollfd){.fd = fuse, .events = POLLIN}, 1, &timeout, NULL);
  }
}
