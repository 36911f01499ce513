// A producing connection: request `turn` carries a batch for each of the next `batchesPerRequest` of its partitions.
//
// In an open loop, a due request is sent as soon as fewer than `inflight` are in flight, and its latency counts from
// when it was due. In a closed loop, the next request is due when there is room for it.
//
// Invariants: responses come in the order of the requests. Batch k of a connection goes to its partition k modulo their
// number, so a batch's number in its lane follows from its request's, and so does its sequence.
#pragma once

#include "client.h"

/** A produce request that each thread encodes once, and patches for each send. */
struct ProduceFrame {
  struct Slot {
    size_t partition_at;
    size_t batch_at;
  };
  Bytes bytes;
  std::vector<Slot> slots;
  /** The total of all its batches. */
  int64_t batch_bytes = 0;
  int64_t records = 0;

  ProduceFrame(const Run& run, int64_t slots);
};

class Producer : public Client {
 public:
  Producer(Run& run, Tally& tally, Checksum& written, ProduceFrame& frame, int64_t number, ProducerId id,
           std::vector<Assignment> assignments);

  void advance(int64_t now) override;
  bool is_done(int64_t now) const override;
  bool is_waiting() const override { return begun_ > completed_ || is_flushing_; }
  void settle(int64_t now) override;

  int64_t number() const { return number_; }

 protected:
  void on_response(const uint8_t* at, size_t length, int64_t now) override;

 private:
  static constexpr int64_t UNACKNOWLEDGED_AT_ONCE = 16;

  Checksum& written_;
  ProduceFrame& frame_;
  const int64_t number_;
  /** It is used only with idempotent=1. */
  const ProducerId id_;
  const std::vector<Assignment> assignments_;
  const bool has_responses_;
  int64_t begun_ = 0;
  int64_t completed_ = 0;
  /** With acks=0, a last request gets a response, which shows that the broker has read all before it. */
  bool is_flushing_ = false;
  bool is_flushed_ = false;
  /** These rings have an entry for each request in flight. */
  std::vector<int64_t> intended_ns_;
  std::vector<uint32_t> crcs_;

  bool has_next(int64_t now) const;
  bool is_exhausted(int64_t now) const;
  int64_t limit_ns() const;
  int64_t slots() const { return static_cast<int64_t>(frame_.slots.size()); }
  void begin(int64_t now);
  void flush();
  void acknowledged(int32_t partition);
  void count(int64_t intended, int64_t now);
};
