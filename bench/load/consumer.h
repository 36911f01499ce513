// A consuming connection, with one fetch in flight for all of its partitions that are not finished.
//
// A fetch's latency counts from its send. A record's end-to-end latency runs from the due time in its batch's stamp
// until its response has been received whole.
//
// Invariant: each partition's next offset is just after the last whole batch that was received.
#pragma once

#include "client.h"

class Consumer : public Client {
 public:
  Consumer(Run& run, Tally& tally, Histogram& end_to_end, Checksum& read, std::vector<Assignment> assignments);

  void advance(int64_t now) override;
  bool is_done(int64_t now) const override;
  bool is_waiting() const override { return is_fetching_; }
  void settle(int64_t now) override;

 protected:
  void on_response(const uint8_t* at, size_t length, int64_t now) override;

 private:
  struct Partition {
    int32_t index;
    int64_t begin_offset;
    int64_t next_offset;
    /** The offset at which a catch-up ends. */
    int64_t end_offset;
    PartitionCheck check;
  };

  Histogram& end_to_end_;
  Checksum& read_;
  std::vector<Partition> partitions_;
  /** Each request begins with another partition, so that full responses starve none. */
  size_t first_ = 0;
  bool is_fetching_ = false;
  int64_t begun_ns_ = 0;
  int32_t correlation_ = 0;
  Writer request_;

  bool follows() const { return run_.options.follow != 0 || run_.options.mode == Mode::end_to_end; }
  bool wants(const Partition& partition) const { return follows() || partition.next_offset < partition.end_offset; }
  bool wants_any() const;
  bool is_past_bounds(int64_t now) const;
  void encode();
  Partition& partition_of(int32_t index);
  void records(Partition& partition, const uint8_t* at, size_t length, int64_t now);
  void batch(Partition& partition, const BatchView& view, int64_t now);

  /** The counts of the response that is being read. */
  int64_t response_batches_ = 0;
  int64_t response_records_ = 0;
  int64_t response_bytes_ = 0;
};
