#include "disk/disk_ring.h"

#include <linux/fs.h>

#include <cerrno>
#include <memory>
#include <utility>
#include <vector>

#include "arena.h"
#include "border.h"
#include "disk/aligned_buffer.h"
#include "disk/disk_queue.h"
#include "disk/slices.h"
#include "kernel_rings.h"

namespace millrace {

/** A write and its fsync. */
static constexpr uint32_t ENTRIES = 2;

/**
 * One write at a time, with a linked fsync. The kernel starts the fsync when the write is done, on a kernel thread that
 * may run on any core. A write with RWF_DSYNC needs no second entry and no thread, but its fsync is queued to the core
 * that the disk interrupts, where it was seen to wait 4 ms behind a busy shard. So only a shard that has time to sleep
 * uses that.
 */
class SyncedWriter {
 public:
  SyncedWriter() : buffer_(RING_BYTES_MAX) {}

  int open(int doorbell) { return buffer_.is_allocated() ? rings_.open(doorbell) : ENOMEM; }

  std::vector<iovec>& slices() { return slices_; }
  bool is_in_flight() const { return status_ == RING_IN_FLIGHT || status_ == RING_WRITTEN; }

  /** Writes `slices()`. */
  void submit(int descriptor, off_t position, int32_t flags) {
    buffer_.gather(slices_);
    number_++;
    const bool notifies_written = (flags & DISK_RING_WRITTEN) != 0;
    const bool waits = (flags & DISK_WAIT) != 0 && rings_.can_wait();
    is_quiet_ = flags == DISK_QUIET && rings_.can_wait();
    syncs_itself_ = (waits && !notifies_written) || is_quiet_;
    io_uring_sqe& write = rings_.entry(0);
    write.opcode = IORING_OP_WRITE;
    write.fd = descriptor;
    write.off = static_cast<uint64_t>(position);
    write.addr = reinterpret_cast<uint64_t>(slices_[0].iov_base);
    write.len = static_cast<uint32_t>(slices_[0].iov_len);
    write.user_data = number_ * 2;
    if (syncs_itself_) {
      write.rw_flags = RWF_DSYNC;
      if (is_quiet_) rings_.set_quiet(true);
      status_ = (waits ? rings_.submit_and_wait(1, WAIT_NS_MAX) : rings_.submit(1)) == 1 ? RING_IN_FLIGHT : RING_REJECTED;
      return;
    }
    write.flags = IOSQE_IO_LINK | (notifies_written ? 0 : SKIP_SUCCESS);
    io_uring_sqe& sync = rings_.entry(1);
    sync.opcode = IORING_OP_FSYNC;
    sync.fsync_flags = IORING_FSYNC_DATASYNC;
    sync.fd = descriptor;
    sync.user_data = number_ * 2 + 1;
    const uint32_t taken = waits ? rings_.submit_and_wait(ENTRIES, WAIT_NS_MAX) : rings_.submit(ENTRIES);
    // A kernel that is short of memory takes neither entry. A write without its fsync cannot be recovered from.
    status_ = taken == ENTRIES ? RING_IN_FLIGHT : taken == 0 ? RING_REJECTED : -EIO;
  }

  int32_t poll() {
    if (std::exchange(is_quiet_, false)) rings_.set_quiet(false);
    rings_.take_completions([this](uint64_t tag, int32_t result) {
      // This is the canceled fsync of a write that has already failed.
      if (tag / 2 != number_ || !is_in_flight()) return;
      if (tag % 2 == 1) {
        status_ = result == 0 ? RING_SYNCED : result;
      } else if (result == static_cast<int32_t>(slices_[0].iov_len)) {
        status_ = syncs_itself_ ? RING_SYNCED : RING_WRITTEN;
      } else {
        // A disk that fills up may cause a short write.
        status_ = result >= 0 || result == -ENOSPC || result == -EDQUOT ? RING_REJECTED : result;
      }
    });
    return status_;
  }

  /** Waits until the kernel has finished with the buffer. */
  void finish() {
    while (poll(), is_in_flight()) rings_.wait();
  }

 private:
  static constexpr long WAIT_NS_MAX = 1'000'000;

  KernelRings rings_{ENTRIES};
  bool syncs_itself_ = false;
  bool is_quiet_ = false;
  AlignedBuffer buffer_;
  std::vector<iovec> slices_;
  uint64_t number_ = 0;
  int32_t status_ = RING_SYNCED;
};

// ---------------------------------------------------------------------------------------------------------------

// new DiskRing(arenas: readonly Uint8Array[], doorbell: number)
class DiskRing : public Napi::ObjectWrap<DiskRing> {
 public:
  explicit DiskRing(const Napi::CallbackInfo& info) : Napi::ObjectWrap<DiskRing>(info) {
    if (is_terminating(*this)) return;
    const Napi::Env env = info.Env();
    int32_t doorbell;
    if (!arenas_.hold(env, info[0]) || napi_get_value_int32(env, info[1], &doorbell) != napi_ok) {
      Napi::TypeError::New(env, "new DiskRing(arenas: Uint8Array[], doorbell)").ThrowAsJavaScriptException();
      return;
    }
    auto writer = std::make_unique<SyncedWriter>();
    const int error = writer->open(doorbell);
    if (error != 0) {
      throw_system_error(env, "io_uring_setup", error);
      return;
    }
    writer_ = std::move(writer);
    bind_method<&DiskRing::submit>(*this, "submit");
    bind_method<&DiskRing::poll>(*this, "poll");
    napi_add_env_cleanup_hook(env, end_with_environment, writer_.get());
    Ref();
  }

  static void define(Napi::Env env, Napi::Object exports) {
    exports.Set("DiskRing", DefineClass(env, "DiskRing", {InstanceMethod<&DiskRing::close>("close")}));
  }

 private:
  static void end_with_environment(void* writer) { static_cast<SyncedWriter*>(writer)->finish(); }

  // submit(descriptor: number, position: number, slices: Int32Array, sliceCount: number, flags: number): void
  Napi::Value submit(const Napi::CallbackInfo& info) {
    const Napi::Env env = info.Env();
    WriteRequest request;
    if (!request.read(info)) return env.Undefined();
    if (writer_ == nullptr) return throw_range_error(env, "submit: the ring is closed");
    if (writer_->is_in_flight()) return throw_range_error(env, "submit: a write is in flight");
    if ((request.flags & ~(DISK_RING_WRITTEN | DISK_WAIT | DISK_QUIET)) != 0) return throw_range_error(env, "submit: unknown flags");
    if (!request.is_position_valid() || static_cast<off_t>(request.position) % BLOCK_BYTES != 0) {
      return throw_range_error(env, "submit: an aligned write needs position % 4096 = 0");
    }
    const int64_t total = find_slices(arenas_, request.slices, request.slice_count, writer_->slices());
    if (total < 0) return throw_range_error(env, "submit: a slice outside of its arena or the table");
    if (total == 0 || total > RING_BYTES_MAX) return throw_range_error(env, "submit: from 1 to RING_BYTES_MAX bytes");
    writer_->submit(request.descriptor, static_cast<off_t>(request.position), request.flags);
    return env.Undefined();
  }

  // poll(): number
  Napi::Value poll(const Napi::CallbackInfo& info) {
    return Napi::Number::New(info.Env(), writer_ == nullptr ? -EBADF : writer_->poll());
  }

  // close(): void
  void close(const Napi::CallbackInfo& info) {
    if (writer_ == nullptr) return;
    napi_remove_env_cleanup_hook(info.Env(), end_with_environment, writer_.get());
    writer_->finish();
    writer_.reset();
    arenas_.release();
    Unref();
  }

  ArenaTable arenas_;
  std::unique_ptr<SyncedWriter> writer_;
};

void register_disk_ring(Napi::Env env, Napi::Object exports) {
  DiskRing::define(env, exports);
  export_constants(exports, {{"RING_BYTES_MAX", RING_BYTES_MAX},
                             {"DISK_WAIT", DISK_WAIT},
                             {"DISK_QUIET", DISK_QUIET},
                             {"RING_IN_FLIGHT", RING_IN_FLIGHT},
                             {"RING_WRITTEN", RING_WRITTEN},
                             {"RING_SYNCED", RING_SYNCED},
                             {"RING_REJECTED", RING_REJECTED}});
}

}  // namespace millrace
