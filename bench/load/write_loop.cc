// Measures the disk's limit for a durable log: a bare loop that bypasses the page cache.
//
//   write-loop appended|preallocated|twice DIRECTORY FILES BLOCKS MILLISECONDS
//
// A round submits a write of BLOCKS times 4 KiB to each file, and then all their fsyncs together. With `twice` the same
// bytes go to a prewritten journal, which is fsynced, and to one segment, which is fsynced only at the end, within the
// measured time. It prints one JSON object and removes its files.
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string>
#include <vector>

#include "clock.h"
#include "fail.h"
#include "json.h"

static constexpr int64_t BLOCK_BYTES = 4096;
static constexpr int64_t JOURNAL_BYTES = 64 << 20;
/** This bounds the space that a loop takes. On a faster disk it ends early. */
static constexpr int64_t BYTES_A_MILLISECOND = 4 << 20;

static void must(bool succeeded, const std::string& what) {
  if (!succeeded) fail(what + ": " + std::strerror(errno));
}

/** The file has no name, so it goes with the process. */
static int make_file(const std::string& directory) {
  const int descriptor = open(directory.c_str(), O_WRONLY | O_TMPFILE | O_DIRECT | O_CLOEXEC, 0644);
  must(descriptor >= 0, directory);
  return descriptor;
}

static iocb request(uint16_t operation, int file, const char* bytes = nullptr, int64_t length = 0, int64_t position = 0) {
  iocb made{};
  made.aio_lio_opcode = operation;
  made.aio_fildes = file;
  made.aio_buf = reinterpret_cast<uintptr_t>(bytes);
  made.aio_nbytes = length;
  made.aio_offset = position;
  return made;
}

/** Submits all requests in one call, and waits for them. */
static void complete(aio_context_t context, std::vector<iocb> requests) {
  std::vector<iocb*> pointers;
  for (iocb& each : requests) pointers.push_back(&each);
  const long count = requests.size();
  std::vector<io_event> events(count);
  must(syscall(SYS_io_submit, context, count, pointers.data()) == count, "io_submit");
  must(syscall(SYS_io_getevents, context, count, count, events.data(), nullptr) == count, "io_getevents");
  for (const io_event& event : events) {
    errno = event.res < 0 ? -event.res : ENOSPC;
    must(static_cast<uint64_t>(event.res) == reinterpret_cast<iocb*>(event.obj)->aio_nbytes, "write or fsync");
  }
}

int main(int argc, char** argv) {
  const std::string way = argc == 6 ? argv[1] : "";
  const bool is_twice = way == "twice";
  if (!is_twice && way != "appended" && way != "preallocated") fail("write-loop appended|preallocated|twice DIRECTORY FILES BLOCKS MILLISECONDS");
  const int64_t count = std::atoi(argv[3]), blocks = std::atoi(argv[4]), ms = std::atoi(argv[5]);
  if (count < 1 || blocks < 1 || ms < 1 || count * blocks > 1 << 18) fail("write-loop: out of range");
  const int64_t round_bytes = count * blocks * BLOCK_BYTES;
  const int64_t length = is_twice ? round_bytes : blocks * BLOCK_BYTES;
  const int64_t rounds_max = ms * BYTES_A_MILLISECOND / round_bytes + 1;
  const int64_t journal_rounds = JOURNAL_BYTES / round_bytes + 1;
  char* bytes = static_cast<char*>(std::aligned_alloc(BLOCK_BYTES, length));
  std::generate_n(bytes, length, std::rand);
  aio_context_t context = 0;
  must(syscall(SYS_io_setup, count + 1, &context) == 0, "io_setup");
  const auto write_of = [&](int file, int64_t round) { return request(IOCB_CMD_PWRITE, file, bytes, length, round * length); };

  const int journal = make_file(argv[2]);
  for (int64_t round = 0; is_twice && round < journal_rounds; round++) complete(context, {write_of(journal, round)});
  std::vector<int> segments(is_twice ? 1 : count);
  std::vector<iocb> syncs;
  for (int& segment : segments) {
    segment = make_file(argv[2]);
    if (way != "appended") must(fallocate(segment, 0, 0, rounds_max * length) == 0, "fallocate");
    syncs.push_back(request(IOCB_CMD_FDSYNC, is_twice ? journal : segment));
  }
  complete(context, syncs);

  const int64_t started = now_ns();
  int64_t round = 0;
  for (; round < rounds_max && now_ns() < started + ms * NS_A_MILLISECOND; round++) {
    std::vector<iocb> writes;
    if (is_twice) writes.push_back(write_of(journal, round % journal_rounds));
    for (const int segment : segments) writes.push_back(write_of(segment, round));
    complete(context, writes);
    complete(context, syncs);
  }
  if (is_twice) must(fdatasync(segments[0]) == 0, "fdatasync");
  Json json;
  json.begin_object();
  json.integer("bytes", round * round_bytes);
  json.number("seconds", static_cast<double>(now_ns() - started) / NS_A_SECOND);
  json.end_object();
  std::printf("%s\n", json.out.c_str());
  return 0;
}
