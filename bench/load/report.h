// The report of a run, as one JSON object. All times are in nanoseconds.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "worker.h"

struct Cpu {
  double user_seconds = 0;
  double system_seconds = 0;
};

/** Returns the CPU time of this process so far. */
Cpu cpu_so_far();

/** Exits if the records that were read differ from those written. `cpu` covers the measured time. */
std::string report(const Run& run, const std::vector<std::unique_ptr<Worker>>& workers, int64_t connections, Cpu cpu);

/** Writes a histogram as `{"count":…,"p50Ns":…,…,"histogram":[[valueNs,count],…]}`. */
void write_histogram(Json& json, const char* name, const Histogram& histogram);
