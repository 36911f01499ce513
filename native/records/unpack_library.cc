// gzip and zstd, by the libraries that are in the process. Node contains and exports both.
//
// Both are looked up on first use, so that the add-on needs neither to be built or loaded. The few types of their
// stable interfaces are declared here.
#include <dlfcn.h>

#include "records/unpacker.h"

namespace millrace {

static constexpr size_t PIECE_BYTES = 64 << 10;

template <typename Function>
static bool find_function(const char* name, Function& function) {
  function = reinterpret_cast<Function>(dlsym(RTLD_DEFAULT, name));
  return function != nullptr;
}

// ---------------------------------------------------------------------------------------------------------------
// gzip.

// zlib.h: z_stream.
struct ZlibStream {
  const uint8_t* next_in = nullptr;
  unsigned avail_in = 0;
  unsigned long total_in = 0;
  uint8_t* next_out = nullptr;
  unsigned avail_out = 0;
  unsigned long total_out = 0;
  const char* msg = nullptr;
  void* state = nullptr;
  void* zalloc = nullptr;
  void* zfree = nullptr;
  void* opaque = nullptr;
  int data_type = 0;
  unsigned long adler = 0;
  unsigned long reserved = 0;
};

struct Zlib {
  static constexpr int OK = 0;
  static constexpr int STREAM_END = 1;
  static constexpr int NO_FLUSH = 0;
  // The largest window, and 16 for gzip's header and checksum.
  static constexpr int WINDOW_BITS = 15 + 16;

  int (*inflateInit2_)(ZlibStream*, int window_bits, const char* version, int stream_size) = nullptr;
  int (*inflate)(ZlibStream*, int flush) = nullptr;
  int (*inflateReset)(ZlibStream*) = nullptr;
  int (*inflateEnd)(ZlibStream*) = nullptr;

  static const Zlib* find() {
    static const Zlib found;
    return found.is_whole_ ? &found : nullptr;
  }

 private:
  bool is_whole_;

  Zlib() {
    is_whole_ = find_function("inflateInit2_", inflateInit2_) && find_function("inflate", inflate) &&
               find_function("inflateReset", inflateReset) && find_function("inflateEnd", inflateEnd);
  }
};

class GzipUnpacker : public Unpacker {
 public:
  explicit GzipUnpacker(const Zlib& zlib) : zlib_(zlib) {}
  ~GzipUnpacker() override {
    if (has_stream_) zlib_.inflateEnd(&stream_);
  }

  void begin(const uint8_t* data, size_t length) override {
    has_failed_ = has_ended_ = false;
    if (has_stream_) {
      zlib_.inflateReset(&stream_);
    } else {
      // Only the first digit of the version is compared.
      has_stream_ = zlib_.inflateInit2_(&stream_, Zlib::WINDOW_BITS, "1", sizeof(stream_)) == Zlib::OK;
      has_failed_ = !has_stream_;
    }
    stream_.next_in = data;
    stream_.avail_in = static_cast<unsigned>(length);
  }

  Piece next() override {
    uint8_t* const output = scratch_.take(PIECE_BYTES);
    if (output == nullptr) return fail();
    while (!has_failed_ && !has_ended_) {
      stream_.next_out = output;
      stream_.avail_out = PIECE_BYTES;
      const int status = zlib_.inflate(&stream_, Zlib::NO_FLUSH);
      const size_t length = PIECE_BYTES - stream_.avail_out;
      if (status == Zlib::STREAM_END) {
        begin_next_member();
      } else if (status != Zlib::OK || (length == 0 && stream_.avail_in == 0)) {
        return fail();
      }
      if (length > 0) return {output, length};
    }
    return {};
  }

 private:
  // Members may be concatenated. Any other bytes after a member are ignored.
  void begin_next_member() {
    has_ended_ = stream_.avail_in < 2 || stream_.next_in[0] != 0x1f || stream_.next_in[1] != 0x8b;
    if (!has_ended_) zlib_.inflateReset(&stream_);
  }

  const Zlib& zlib_;
  ZlibStream stream_;
  bool has_stream_ = false;
  bool has_ended_ = false;
  Scratch scratch_;
};

std::unique_ptr<Unpacker> new_gzip_unpacker() {
  const Zlib* const zlib = Zlib::find();
  return zlib == nullptr ? nullptr : std::make_unique<GzipUnpacker>(*zlib);
}

// ---------------------------------------------------------------------------------------------------------------
// zstd.

// zstd.h: ZSTD_inBuffer, ZSTD_outBuffer.
struct ZstdInput {
  const void* src;
  size_t size;
  size_t pos;
};
struct ZstdOutput {
  void* dst;
  size_t size;
  size_t pos;
};

struct Zstd {
  void* (*createDStream)() = nullptr;
  size_t (*freeDStream)(void*) = nullptr;
  size_t (*initDStream)(void*) = nullptr;
  size_t (*decompressStream)(void*, ZstdOutput*, ZstdInput*) = nullptr;
  unsigned (*isError)(size_t) = nullptr;

  static const Zstd* find() {
    static const Zstd found;
    return found.is_whole_ ? &found : nullptr;
  }

 private:
  bool is_whole_;

  Zstd() {
    is_whole_ = find_function("ZSTD_createDStream", createDStream) && find_function("ZSTD_freeDStream", freeDStream) &&
               find_function("ZSTD_initDStream", initDStream) && find_function("ZSTD_isError", isError) &&
               find_function("ZSTD_decompressStream", decompressStream);
  }
};

class ZstdUnpacker : public Unpacker {
 public:
  explicit ZstdUnpacker(const Zstd& zstd) : zstd_(zstd), stream_(zstd.createDStream()) {}
  ~ZstdUnpacker() override { zstd_.freeDStream(stream_); }

  void begin(const uint8_t* data, size_t length) override {
    input_ = {data, length, 0};
    is_between_frames_ = false;
    has_failed_ = stream_ == nullptr || zstd_.isError(zstd_.initDStream(stream_)) != 0;
  }

  Piece next() override {
    uint8_t* const output = scratch_.take(PIECE_BYTES);
    if (output == nullptr) return fail();
    // The stream may hold more output when it has taken all input: that comes with the next call.
    while (!has_failed_ && !(is_between_frames_ && input_.pos == input_.size)) {
      ZstdOutput piece{output, PIECE_BYTES, 0};
      const size_t taken_before = input_.pos;
      const size_t left = zstd_.decompressStream(stream_, &piece, &input_);
      if (zstd_.isError(left) != 0 || (piece.pos == 0 && input_.pos == taken_before)) return fail();
      is_between_frames_ = left == 0;
      if (piece.pos > 0) return {output, piece.pos};
    }
    return {};
  }

 private:
  const Zstd& zstd_;
  void* const stream_;
  ZstdInput input_{};
  bool is_between_frames_ = false;
  Scratch scratch_;
};

std::unique_ptr<Unpacker> new_zstd_unpacker() {
  const Zstd* const zstd = Zstd::find();
  return zstd == nullptr ? nullptr : std::make_unique<ZstdUnpacker>(*zstd);
}

}  // namespace millrace
