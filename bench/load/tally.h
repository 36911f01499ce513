// One thread's counts for producing or for fetching. They are merged after the threads have ended.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "histogram.h"

struct Second {
  int64_t records = 0;
  int64_t bytes = 0;
};

/** The counts by error code. CLOSED stands for a connection that the broker closed. */
using Errors = std::map<int, int64_t>;
constexpr int CLOSED = 1 << 20;

struct Tally {
  int64_t requests = 0;
  int64_t batches = 0;
  int64_t records = 0;
  int64_t bytes = 0;
  int64_t throttled = 0;
  /** The requests of an open loop that were due before the end, and still unsent after the drain. */
  int64_t unsent = 0;
  int64_t last_ns = 0;
  Histogram latency;
  std::vector<Second> series;
  Errors errors;

  /** `at_ns` counts from the start of the measurement. */
  void count(int64_t at_ns, int64_t batches_more, int64_t records_more, int64_t bytes_more);
  void merge(const Tally& other);
};
