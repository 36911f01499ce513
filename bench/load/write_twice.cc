// Measures the disk's limit for a log with a journal: a bare loop that writes every byte twice, bypassing the page
// cache.
//
//   write-twice DIRECTORY MILLISECONDS
//
// Each round writes 1 MiB to a prewritten file and fsyncs it, as a journal does. Then it appends the same bytes to a
// second file, which is fsynced once at the end, within the measured time. It prints one JSON object and removes its
// files.
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string>

#include "clock.h"
#include "fail.h"
#include "json.h"

static constexpr int64_t WRITE_BYTES = 1 << 20;
static constexpr int64_t JOURNAL_BYTES = 64 << 20;

static void must(bool succeeded, const std::string& what) {
  if (!succeeded) fail(what + ": " + std::strerror(errno));
}

/** The file has no name, so it goes with the process. */
static int make_file(const std::string& directory) {
  const int descriptor = open(directory.c_str(), O_WRONLY | O_TMPFILE | O_DIRECT | O_CLOEXEC, 0644);
  must(descriptor >= 0, directory);
  return descriptor;
}

int main(int argc, char** argv) {
  if (argc != 3 || std::atoi(argv[2]) < 1) fail("write-twice DIRECTORY MILLISECONDS");
  const int journal = make_file(argv[1]);
  const int segment = make_file(argv[1]);
  void* bytes = std::aligned_alloc(WRITE_BYTES, WRITE_BYTES);
  std::memset(bytes, 'y', WRITE_BYTES);
  const auto write_at = [&](int file, int64_t position) { must(pwrite(file, bytes, WRITE_BYTES, position) == WRITE_BYTES, "write"); };
  for (int64_t position = 0; position < JOURNAL_BYTES; position += WRITE_BYTES) write_at(journal, position);
  must(fsync(journal) == 0, "fsync");

  const int64_t started = now_ns();
  int64_t written = 0;
  for (; now_ns() < started + std::atoi(argv[2]) * NS_A_MILLISECOND; written += WRITE_BYTES) {
    write_at(journal, written % JOURNAL_BYTES);
    must(fdatasync(journal) == 0, "fdatasync");
    write_at(segment, written);
  }
  must(fdatasync(segment) == 0, "fdatasync");
  Json json;
  json.begin_object();
  json.integer("bytes", written);
  json.number("seconds", static_cast<double>(now_ns() - started) / NS_A_SECOND);
  json.end_object();
  std::printf("%s\n", json.out.c_str());
  return 0;
}
