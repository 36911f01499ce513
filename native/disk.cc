// The sources of disk/, compiled as one unit: see "Build and test" in README.md.
#include "disk/disk_queue.cc"
#include "disk/disk_ring.cc"
#include "disk/file_cache.cc"
#include "disk/file_lock.cc"
#include "disk/file_operations.cc"
#include "disk/file_scan.cc"
#include "disk/file_threads.cc"
#include "disk/file_writes.cc"
