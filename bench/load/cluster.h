// The brokers and the topic at the start of a run: each partition's leader, and the API versions that all brokers
// support.
//
// The main thread builds it before any load, and all threads then only read it. A leader change during the run is an
// error.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "kafka.h"
#include "options.h"
#include "socket.h"

struct PartitionPlace {
  int32_t leader = -1;
  int64_t begin_offset = 0;
  int64_t end_offset = 0;
};

struct Cluster {
  std::map<int32_t, kafka::Broker> brokers;
  kafka::Versions versions;
  kafka::Topic topic;
  std::vector<PartitionPlace> partitions;
};

/** Requests metadata, creates the topic if the options say so, and waits until every partition's leader serves it. */
Cluster discover(const Options& options);

/** Requests the id of a new idempotent producer. */
ProducerId init_producer(Socket& socket, const Cluster& cluster);
