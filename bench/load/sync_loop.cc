// A bare loop that fsyncs every write, as a baseline for a durable log.
//
//   sync-loop directory=DIR [files=1] [threads=1] [bytes=4096] [prewritten=1] [ms=5000]
//
// Each thread takes its share of the files in turn, with a write and an fdatasync for each. With prewritten=1 the files
// are circular and fully written, as a journal's are. With 0 they grow, as partition logs do. It prints one JSON object
// and removes its files.
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cinttypes>
#include <cstdio>
#include <cstring>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "clock.h"
#include "fail.h"
#include "histogram.h"
#include "json.h"

static constexpr int64_t FILE_BYTES = 1 << 20;

struct Settings {
  std::string directory;
  int64_t files = 1;
  int64_t threads = 1;
  int64_t bytes = 4096;
  int64_t prewritten = 1;
  int64_t ms = 5000;
};

struct SyncedFile {
  std::string path;
  int descriptor = -1;
  int64_t position = 0;
};

static void must(bool succeeded, const std::string& what) {
  if (!succeeded) fail(what + ": " + std::strerror(errno));
}

static Settings parse(int argc, char** argv) {
  Settings settings;
  const std::map<std::string, int64_t*> numbers = {{"files", &settings.files},
                                                   {"threads", &settings.threads},
                                                   {"bytes", &settings.bytes},
                                                   {"prewritten", &settings.prewritten},
                                                   {"ms", &settings.ms}};
  for (int index = 1; index < argc; index++) {
    const std::string argument = argv[index];
    const size_t equals = argument.find('=');
    const std::string name = argument.substr(0, equals);
    const std::string value = equals == std::string::npos ? "" : argument.substr(equals + 1);
    const auto number = numbers.find(name);
    if (name == "directory") settings.directory = value;
    else if (number == numbers.end()) fail("sync-loop: unknown argument " + argument);
    else if (std::sscanf(value.c_str(), "%" SCNd64, number->second) != 1) fail("sync-loop: " + argument);
  }
  if (settings.directory.empty()) fail("sync-loop: no directory");
  if (settings.files < 1 || settings.threads < 1 || settings.threads > settings.files || settings.threads > 1000 ||
      settings.bytes < 1 || settings.bytes > FILE_BYTES) {
    fail("sync-loop: out of range");
  }
  return settings;
}

static SyncedFile make_file(const Settings& settings, int64_t number) {
  SyncedFile file;
  file.path = settings.directory + "/sync-loop-" + std::to_string(number);
  file.descriptor = open(file.path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
  must(file.descriptor >= 0, file.path);
  if (settings.prewritten != 0) {
    const std::string full(FILE_BYTES, 'x');
    must(pwrite(file.descriptor, full.data(), full.size(), 0) == FILE_BYTES, file.path);
  }
  must(fsync(file.descriptor) == 0, file.path);
  return file;
}

/** Takes every `threads`th file, from `first` on. */
static void run(const Settings& settings, std::vector<SyncedFile>& files, size_t first, int64_t until, Histogram& times) {
  const std::string bytes(static_cast<size_t>(settings.bytes), 'y');
  for (size_t at = first;;) {
    SyncedFile& file = files[at];
    const int64_t started = now_ns();
    if (started >= until) return;
    must(pwrite(file.descriptor, bytes.data(), bytes.size(), file.position) == settings.bytes, file.path);
    must(fdatasync(file.descriptor) == 0, file.path);
    times.record(now_ns() - started);
    file.position += settings.bytes;
    if (settings.prewritten != 0 && file.position + settings.bytes > FILE_BYTES) file.position = 0;
    at += static_cast<size_t>(settings.threads);
    if (at >= files.size()) at = first;
  }
}

int main(int argc, char** argv) {
  const Settings settings = parse(argc, argv);
  std::vector<SyncedFile> files;
  for (int64_t number = 0; number < settings.files; number++) files.push_back(make_file(settings, number));

  std::vector<Histogram> times(static_cast<size_t>(settings.threads));
  std::vector<std::thread> threads;
  const int64_t started = now_ns();
  const int64_t until = started + settings.ms * NS_A_MILLISECOND;
  for (size_t each = 0; each < times.size(); each++) {
    threads.emplace_back([&, each] { run(settings, files, each, until, times[each]); });
  }
  for (std::thread& thread : threads) thread.join();
  const double seconds = static_cast<double>(now_ns() - started) / NS_A_SECOND;
  Histogram all;
  for (const Histogram& each : times) all.merge(each);

  for (const SyncedFile& file : files) {
    close(file.descriptor);
    unlink(file.path.c_str());
  }
  Json json;
  json.begin_object();
  json.integer("writes", all.count());
  json.number("seconds", seconds);
  json.integer("p50Ns", all.percentile(0.5));
  json.integer("p99Ns", all.percentile(0.99));
  json.end_object();
  std::printf("%s\n", json.out.c_str());
  return 0;
}
