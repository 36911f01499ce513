// Preloaded into a node, this makes one file fail as a damaged file system does. The fault follows the inode, so a new
// file under the same name is intact. bad-inode.ts controls it through the file that MILLRACE_BAD_INODE names.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define BLOCK_BYTES 4096
#define NEXT(name)               \
  static __typeof__(name)* next; \
  if (next == NULL) next = (__typeof__(name)*)dlsym(RTLD_NEXT, #name)

/** The inode is 0 while there is no fault. With a negative block, every open and stat of the file fails. */
static const volatile struct { int64_t inode, error, block; }* plan;

__attribute__((constructor)) static void map_plan(void) {
  const int file = open(getenv("MILLRACE_BAD_INODE"), O_RDONLY | O_CLOEXEC);
  plan = mmap(NULL, sizeof(*plan), PROT_READ, MAP_SHARED, file, 0);
  if (plan == MAP_FAILED) _exit(1);
  close(file);
}

static int is_bad(int descriptor) {
  struct stat status;
  return plan != NULL && plan->inode != 0 && fstat(descriptor, &status) == 0 && (int64_t)status.st_ino == plan->inode;
}

static int meets_bad_block(int descriptor, int64_t position, size_t length) {
  if (!is_bad(descriptor) || plan->block < 0 || length == 0) return 0;
  return position / BLOCK_BYTES <= plan->block && (position + (int64_t)length - 1) / BLOCK_BYTES >= plan->block;
}

static int fail(void) {
  errno = (int)plan->error;
  return -1;
}

int open64(const char* path, int flags, ...) {
  NEXT(open64);
  va_list arguments;
  va_start(arguments, flags);
  const int descriptor = next(path, flags, (flags & O_CREAT) != 0 ? va_arg(arguments, mode_t) : 0);
  va_end(arguments);
  if (descriptor < 0 || !is_bad(descriptor) || plan->block >= 0) return descriptor;
  close(descriptor);
  return fail();
}

ssize_t pread64(int descriptor, void* into, size_t length, off64_t position) {
  NEXT(pread64);
  return meets_bad_block(descriptor, position, length) ? fail() : next(descriptor, into, length, position);
}

ssize_t sendfile64(int socket, int descriptor, off64_t* position, size_t length) {
  NEXT(sendfile64);
  return meets_bad_block(descriptor, *position, length) ? fail() : next(socket, descriptor, position, length);
}

/** libuv calls statx by its number. */
long syscall(long number, ...) {
  NEXT(syscall);
  long words[6];
  va_list arguments;
  va_start(arguments, number);
  for (int i = 0; i < 6; i++) words[i] = va_arg(arguments, long);
  va_end(arguments);
  const long result = next(number, words[0], words[1], words[2], words[3], words[4], words[5]);
  const int is_stat_of_path = number == SYS_statx && result == 0 && *(const char*)words[1] != 0;
  if (!is_stat_of_path || plan == NULL || plan->inode == 0 || plan->block >= 0) return result;
  return (int64_t)((const struct statx*)words[4])->stx_ino == plan->inode ? fail() : result;
}
