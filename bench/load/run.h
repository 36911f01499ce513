// The state that all threads of a run share. Apart from the atomics, it is read-only once they start.
#pragma once

#include <atomic>
#include <cstdint>

#include "batch.h"
#include "cluster.h"
#include "options.h"
#include "pacing.h"

struct Run {
  Options options;
  Cluster cluster;
  BatchTemplate batch;
  /** Every stamp has this id, which tells this run's batches from others. */
  uint32_t id = 0;
  Pacing pacing;

  int64_t measure_ns = 0;
  int64_t end_ns = 0;
  /** The limit on the requests of all producers together. */
  int64_t requests_max = INT64_MAX;

  /** The totals that a fetching load has read. They are counted only if it has limits. */
  std::atomic<int64_t> fetched_records{0};
  std::atomic<int64_t> fetched_bytes{0};

  /** In end-to-end mode, consumers continue until the producers are done and all their records are read. */
  std::atomic<int64_t> producers_active{0};
  std::atomic<int64_t> producers_done_ns{0};
  std::atomic<int64_t> batches_written{0};
  std::atomic<int64_t> batches_read{0};

  int64_t timeout_ns() const { return static_cast<int64_t>(options.timeout * 1e9); }
  int64_t drain_end_ns() const { return end_ns + static_cast<int64_t>(options.drain * 1e9); }
};
