// Verifies that the batches read are those written. Each lane (a producing connection at a partition) numbers its
// batches from 0. A reader must get them all, once, in order, intact and at contiguous offsets. Both sides also sum a
// hash of each batch.
//
// The sum does not depend on the order in which threads add. It covers the content through the batch's CRC-32C, so the
// broker must store batches unchanged (CreateTime, compression.type=producer).
#pragma once

#include <cstdint>
#include <vector>

#include "batch.h"

struct Checksum {
  int64_t batches = 0;
  int64_t records = 0;
  uint64_t sum = 0;

  void add(int32_t partition, uint32_t lane, int64_t sequence, uint32_t crc, int64_t records_more);
  void merge(const Checksum& other);
};

/** One partition as one reader sees it. */
class PartitionCheck {
 public:
  /** With `from_beginning`, each lane must begin with 0. */
  PartitionCheck(int32_t partition, bool from_beginning) : partition_(partition), from_beginning_(from_beginning) {}

  /** Exits with a message on a batch that is lost, duplicated, out of order, corrupt or not from this load. */
  void read(const BatchView& view, int64_t expected_offset, Checksum& checksum);

 private:
  struct Lane {
    uint32_t run;
    uint32_t lane;
    int64_t next;
  };

  int32_t partition_;
  bool from_beginning_;
  std::vector<Lane> lanes_;

  Lane& lane_of(const Stamp& stamp);
};
