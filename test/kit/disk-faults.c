// Injects disk faults at a chosen system call. Preloaded into a program, it counts the calls that change files below
// one directory. At the n-th, the call fails, the process is killed or suspended, or the file system has a power cut.
// disk-faults.ts controls it.
//
//   MILLRACE_FAULTS        a file with struct Plan, which both sides map
//   MILLRACE_FAULTS_ROOT   the directory; paths in the plan are relative to it
//   MILLRACE_FAULTS_NOW    if it is set, the power is cut before the program begins
//   MILLRACE_FAULTS_RING   if it is set, the program may use io_uring, whose writes and fsyncs are never counted
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { CREATE = 1, WRITE = 2, SYNC = 4, RENAME = 8, REMOVE = 16, TRUNCATE = 32, DIRECTORY = 64 };
enum { KILL = -1, CUT_POWER = -2, STOP = -3, DELAY = -4 };
/** HALF: half of a write is carried out first. LASTING: the calls after the n-th fail too. FIRST: only writes at position 0. */
enum { HALF = 1, LASTING = 2, FIRST = 4 };

struct Plan {
  /** The kinds of call that count, or 0 for none. The controlling side writes this last. */
  _Atomic uint32_t calls;
  /** The fault hits the call that finds 1 here. */
  _Atomic int32_t countdown;
  /**
   * An errno, KILL, CUT_POWER, DELAY or STOP. STOP suspends the whole process until SIGCONT, and then the call is carried out.
   */
  int32_t action;
  uint32_t flags;
  /** The power is cut this long after the call has begun, and DELAY holds the call up for as long. */
  uint32_t delay_micros;
  /** This library writes the remaining fields. The first is the call that was hit, or 0. */
  _Atomic uint32_t fallen;
  /** The number of fsyncs of a file after one of them had failed. */
  _Atomic uint32_t retried_syncs;
  /** The number of matching calls. */
  _Atomic uint32_t counted;
  /** A pattern for fnmatch, including `@(one|other)`. Its * also matches slashes. */
  char pattern[224];
  char fallen_path[256];
};
_Static_assert(sizeof(struct Plan) == 512, "disk-faults.mjs knows this layout");

static struct Plan* plan;
/** It is held from when STOP hits a call until the process resumes, so that each call gets its own stop. */
static pthread_mutex_t stops = PTHREAD_MUTEX_INITIALIZER;
/**
 * The time of the last failed fsync. Two threads may fsync one directory, and one that begins just afterwards was
 * already in flight.
 */
static _Atomic int64_t sync_failed_at_ns;
#define MOMENT_NS 2000000
static const char* root;
static size_t root_length;

#define NEXT(name)                                     \
  static __typeof__(name)* next;                       \
  if (next == NULL) next = (__typeof__(name)*)dlsym(RTLD_NEXT, #name)

static void cut_power(void);

__attribute__((constructor)) static void map_plan(void) {
  const char* path = getenv("MILLRACE_FAULTS");
  root = getenv("MILLRACE_FAULTS_ROOT");
  if (path == NULL || root == NULL) return;
  root_length = strlen(root);
  if (getenv("MILLRACE_FAULTS_NOW") != NULL) cut_power();
  const int file = open(path, O_RDWR | O_CLOEXEC);
  void* mapped = file < 0 ? MAP_FAILED : mmap(NULL, sizeof(struct Plan), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (file >= 0) close(file);
  if (mapped == MAP_FAILED) {
    perror(path);
    _exit(1);
  }
  plan = mapped;
}

/** Returns the path relative to the root, or null if it is outside. */
static const char* relative(const char* path) {
  if (path == NULL || strncmp(path, root, root_length) != 0 || path[root_length] != '/') return NULL;
  return path + root_length + 1;
}

static const char* path_of(int descriptor, char* into) {
  char link[32];
  snprintf(link, sizeof(link), "/proc/self/fd/%d", descriptor);
  const ssize_t length = readlink(link, into, PATH_MAX);
  if (length <= 0 || length >= PATH_MAX) return NULL;
  into[length] = 0;
  return into;
}

static int64_t monotonic_ns(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (int64_t)now.tv_sec * 1000000000 + now.tv_nsec;
}

/** Returns whether the fault hits this call. */
static int falls(uint32_t call, const char* path, int64_t position) {
  if (plan == NULL) return 0;
  const char* name = relative(path);
  if (name == NULL) return 0;
  if (call == SYNC && plan->fallen == SYNC && plan->action > 0 && strcmp(name, plan->fallen_path) == 0 &&
      monotonic_ns() - sync_failed_at_ns > MOMENT_NS) {
    atomic_fetch_add(&plan->retried_syncs, 1);
  }
  if ((atomic_load(&plan->calls) & call) == 0) return 0;
  if ((plan->flags & FIRST) != 0 && position != 0) return 0;
  if (plan->pattern[0] != 0 && fnmatch(plan->pattern, name, FNM_EXTMATCH) != 0) return 0;
  atomic_fetch_add(&plan->counted, 1);
  const int32_t left = atomic_fetch_sub(&plan->countdown, 1);
  if (left > 1 || (left < 1 && (plan->flags & LASTING) == 0)) return 0;
  if (call == SYNC) sync_failed_at_ns = monotonic_ns();
  if (plan->action == STOP) pthread_mutex_lock(&stops);
  if (left == 1 || plan->action == STOP) strncpy(plan->fallen_path, name, sizeof(plan->fallen_path) - 1);
  return 1;
}

static void cut_power(void) {
  const int directory = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  // FS_IOC_SHUTDOWN with NOLOGFLUSH drops everything that was not fsynced.
  uint32_t how = 2;
  const int is_cut = directory >= 0 && ioctl(directory, _IOR('X', 125, uint32_t), &how) == 0;
  // EIO means that the file system is already shut down.
  if (!is_cut && errno != EIO) {
    perror("FS_IOC_SHUTDOWN");
    _exit(1);
  }
  if (directory >= 0) close(directory);
}

static void* cut_power_later(void* call) {
  usleep(plan->delay_micros);
  cut_power();
  atomic_store(&plan->fallen, (uint32_t)(uintptr_t)call);
  return NULL;
}

/** Returns the errno that the call fails with, or 0 if it proceeds. */
static int strike(uint32_t call) {
  if (plan->action == CUT_POWER && plan->delay_micros > 0) {
    pthread_t thread;
    if (pthread_create(&thread, NULL, cut_power_later, (void*)(uintptr_t)call) != 0) _exit(1);
    pthread_detach(thread);
    return 0;
  }
  if (plan->action == DELAY) usleep(plan->delay_micros);
  if (plan->action == CUT_POWER) cut_power();
  atomic_store(&plan->fallen, call);
  if (plan->action == KILL) {
    kill(getpid(), SIGKILL);
    for (;;) pause();
  }
  if (plan->action == STOP) {
    // The signal goes to this thread, so that it does nothing more before all threads are suspended.
    pthread_kill(pthread_self(), SIGSTOP);
    pthread_mutex_unlock(&stops);
  }
  return plan->action > 0 ? plan->action : 0;
}

static int fails(uint32_t call, const char* path) {
  if (!falls(call, path, -1)) return 0;
  const int error = strike(call);
  if (error == 0) return 0;
  errno = error;
  return 1;
}

static int fails_on(uint32_t call, int descriptor) {
  char path[PATH_MAX];
  return plan != NULL && fails(call, path_of(descriptor, path));
}

// --- writes --------------------------------------------------------------------------------------------------------

/** Writes half of the first buffer, in whole sectors as O_DIRECT requires. */
static ssize_t write_half(int descriptor, const struct iovec* slices, int64_t position) {
  const size_t bytes = slices[0].iov_len / 2 & ~(size_t)511;
  if (bytes == 0) return 0;
  static __typeof__(pwrite64)* next;
  static __typeof__(write)* next_write;
  if (next == NULL) next = (__typeof__(pwrite64)*)dlsym(RTLD_NEXT, "pwrite64");
  if (next_write == NULL) next_write = (__typeof__(write)*)dlsym(RTLD_NEXT, "write");
  if (position < 0) return next_write(descriptor, slices[0].iov_base, bytes);
  return next(descriptor, slices[0].iov_base, bytes, position);
}

/** Returns the write's result if the fault ends it, or -2 if it proceeds. */
static ssize_t struck(int descriptor, const struct iovec* slices, int count, int64_t position) {
  char path[PATH_MAX];
  if (plan == NULL || count == 0 || !falls(WRITE, path_of(descriptor, path), position)) return -2;
  const ssize_t half = (plan->flags & HALF) != 0 && plan->fallen == 0 ? write_half(descriptor, slices, position) : 0;
  const int error = strike(WRITE);
  // After a stop, the write is carried out from its beginning.
  if (error == 0) return -2;
  if (half > 0) return half;
  errno = error;
  return -1;
}

ssize_t pwritev64(int descriptor, const struct iovec* slices, int count, off64_t position) {
  NEXT(pwritev64);
  const ssize_t result = struck(descriptor, slices, count, position);
  return result == -2 ? next(descriptor, slices, count, position) : result;
}

ssize_t pwrite64(int descriptor, const void* bytes, size_t length, off64_t position) {
  NEXT(pwrite64);
  const struct iovec slice = {(void*)bytes, length};
  const ssize_t result = struck(descriptor, &slice, 1, position);
  return result == -2 ? next(descriptor, bytes, length, position) : result;
}

ssize_t write(int descriptor, const void* bytes, size_t length) {
  NEXT(write);
  // Writes to doorbells skip the look-up of their path.
  if (length == 8) return next(descriptor, bytes, length);
  const struct iovec slice = {(void*)bytes, length};
  const ssize_t result = struck(descriptor, &slice, 1, -1);
  return result == -2 ? next(descriptor, bytes, length) : result;
}

// --- the other calls -----------------------------------------------------------------------------------------------

int open64(const char* path, int flags, ...) {
  NEXT(open64);
  va_list arguments;
  va_start(arguments, flags);
  const mode_t mode = (flags & (O_CREAT | O_TMPFILE)) != 0 ? va_arg(arguments, mode_t) : 0;
  va_end(arguments);
  if ((flags & O_CREAT) != 0 && plan != NULL && access(path, F_OK) != 0 && fails(CREATE, path)) return -1;
  return next(path, flags, mode);
}

int fdatasync(int descriptor) {
  NEXT(fdatasync);
  return fails_on(SYNC, descriptor) ? -1 : next(descriptor);
}

int fsync(int descriptor) {
  NEXT(fsync);
  return fails_on(SYNC, descriptor) ? -1 : next(descriptor);
}

int ftruncate64(int descriptor, off64_t length) {
  NEXT(ftruncate64);
  return fails_on(TRUNCATE, descriptor) ? -1 : next(descriptor, length);
}

int rename(const char* from, const char* to) {
  NEXT(rename);
  return fails(RENAME, from) ? -1 : next(from, to);
}

int unlink(const char* path) {
  NEXT(unlink);
  return fails(REMOVE, path) ? -1 : next(path);
}

int rmdir(const char* path) {
  NEXT(rmdir);
  return fails(REMOVE, path) ? -1 : next(path);
}

int mkdir(const char* path, mode_t mode) {
  NEXT(mkdir);
  return fails(DIRECTORY, path) ? -1 : next(path, mode);
}

long syscall(long number, ...) {
  NEXT(syscall);
  if (number == SYS_io_uring_setup && getenv("MILLRACE_FAULTS_RING") == NULL) {
    errno = EPERM;
    return -1;
  }
  // The fsyncs of one submission run side by side.
  if (number == SYS_io_submit && plan != NULL && (plan->calls & SYNC) != 0 && plan->action == DELAY) usleep(plan->delay_micros);
  long given[6];
  va_list arguments;
  va_start(arguments, number);
  for (int index = 0; index < 6; index++) given[index] = va_arg(arguments, long);
  va_end(arguments);
  return next(number, given[0], given[1], given[2], given[3], given[4], given[5]);
}
