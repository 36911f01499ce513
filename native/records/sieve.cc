#include "records/sieve.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <vector>

#include "arena.h"
#include "border.h"
#include "records/batch_header.h"
#include "records/crc32c.h"
#include "records/offset_map.h"
#include "records/unpacker.h"

namespace millrace {

// One row of `rows`, for each batch.
static constexpr int32_t SIFTED_WORDS = 5;
static constexpr int32_t SIFTED_RECORD_COUNT = 0;
static constexpr int32_t SIFTED_HAS_TOMBSTONE = 1;
static constexpr int32_t SIFTED_TIMESTAMP_DELTA_MAX = 2;
static constexpr int32_t SIFTED_START = 3;
static constexpr int32_t SIFTED_END = 4;
static constexpr int32_t SIEVE_DECLINED = -1;

// These two bound the memory of a window. A larger batch is declined.
static constexpr int32_t SIEVE_BATCH_BYTES_MAX = 16 << 20;
static constexpr int32_t SIEVE_BATCH_RECORDS_MAX = 1 << 18;

// A window ends with the batch that reaches one of these. A core has one or two dozen loads from memory in flight.
static constexpr size_t WINDOW_RECORDS = 32;
static constexpr size_t WINDOW_BYTES = 64 << 10;
// Larger buffers are freed after each call, since the sieve lives as long as its thread.
static constexpr size_t WINDOW_KEPT_BYTES_MAX = 4 << 20;

// The length of the batch at `batch`, or 0 unless the `left` bytes hold all of it.
static size_t whole_length(const uint8_t* batch, size_t left) {
  if (left < HEADER_BYTES) return 0;
  const int64_t length = int64_t{int32(batch + AT_LENGTH)} + int64_t{UNCOUNTED_BYTES};
  return length >= int64_t{HEADER_BYTES} && static_cast<size_t>(length) <= left ? static_cast<size_t>(length) : 0;
}

// Reads the fields of records, and accepts none that src/base/wire/record-cursor.ts rejects. Each method returns
// false if its field is malformed or passes `end`.
struct Fields {
  const uint8_t* at;
  const uint8_t* end;

  // A zigzag varint of at most `BITS` bits.
  template <int BITS>
  bool number(int64_t& value) {
    uint64_t zigzag = 0;
    for (int shift = 0; shift < BITS && at < end; shift += 7) {
      const uint64_t byte = *at++;
      zigzag |= (byte & 0x7f) << shift;
      if (byte >= 0x80) continue;
      value = static_cast<int64_t>((zigzag >> 1) ^ (0 - (zigzag & 1)));
      return zigzag >> BITS == 0;
    }
    return false;
  }

  // A length and that many bytes. `least` is -1 where null is allowed.
  bool skip(int64_t least, int64_t& length) {
    if (!number<32>(length) || length < least || length > end - at) return false;
    if (length > 0) at += length;
    return true;
  }

  bool skip_headers() {
    int64_t count, length;
    if (!number<32>(count) || count < 0) return false;
    for (; count > 0; count--) {
      if (!skip(0, length) || !skip(-1, length)) return false;
    }
    return true;
  }
};

// A few consecutive batches, decompressed and with their keys hashed. No key is looked up before all are hashed, so
// that the slots come from memory side by side, even if each batch has a single record.
class Window {
 public:
  struct Record {
    KeyDigest digest;
    double offset;
    int64_t timestamp_delta;
    // The record's place in the body of its batch, including its length.
    uint32_t start;
    uint32_t end;
    bool has_key;
    bool has_value;
    bool is_retained;
  };

  struct Batch {
    const uint8_t* header;
    size_t length;
    // Where the decompressed records begin in `plain_`, if the batch is compressed.
    size_t plain_start;
    size_t first_record;
    size_t end_record;
    bool is_declined;
  };

  std::vector<Batch> batches;
  std::vector<Record> records;

  /** Takes batches from `at` on, up to the first that is declined. Returns false if no whole batch begins there. */
  bool fill(const uint8_t* at, const uint8_t* end, const OffsetMap& map) {
    batches.clear();
    records.clear();
    plain_.clear();
    while (records.size() < WINDOW_RECORDS && batches.size() < WINDOW_RECORDS && plain_.size() < WINDOW_BYTES) {
      const size_t length = whole_length(at, static_cast<size_t>(end - at));
      if (length == 0) break;
      Batch batch{at, length, plain_.size(), records.size(), 0, false};
      batch.is_declined = !take(batch, map);
      batch.end_record = records.size();
      batches.push_back(batch);
      if (batch.is_declined) break;
      at += length;
    }
    return !batches.empty();
  }

  const uint8_t* body_of(const Batch& batch) const {
    return codec_of(batch) == 0 ? batch.header + HEADER_BYTES : plain_.data() + batch.plain_start;
  }

  void trim() {
    if (plain_.capacity() > WINDOW_KEPT_BYTES_MAX) plain_ = std::vector<uint8_t>();
    if (records.capacity() * sizeof(Record) > WINDOW_KEPT_BYTES_MAX) records = std::vector<Record>();
  }

 private:
  static int32_t codec_of(const Batch& batch) { return int16(batch.header + AT_ATTRIBUTES) & COMPRESSION_MASK; }

  bool take(const Batch& batch, const OffsetMap& map) {
    const int32_t count = int32(batch.header + AT_RECORD_COUNT);
    if ((int16(batch.header + AT_ATTRIBUTES) & CONTROL) != 0 || count < 0 || count > SIEVE_BATCH_RECORDS_MAX) return false;
    size_t length = batch.length - HEADER_BYTES;
    if (length > SIEVE_BATCH_BYTES_MAX) return false;
    if (codec_of(batch) != 0) {
      if (!unpack(batch)) return false;
      length = plain_.size() - batch.plain_start;
    }

    const uint8_t* const body = body_of(batch);
    const double base_offset = static_cast<double>(int64(batch.header + AT_BASE_OFFSET));
    Fields rest{body, body + length};
    for (int32_t index = 0; index < count; index++) {
      const uint32_t start = static_cast<uint32_t>(rest.at - body);
      int64_t record_length, timestamp_delta, offset_delta, key_length, value_length;
      if (!rest.skip(1, record_length)) return false;

      // The first byte has the attributes, of which none is defined. Eight bytes of a delta span a million years.
      Fields fields{rest.at - record_length + 1, rest.at};
      if (!fields.number<56>(timestamp_delta) || !fields.number<32>(offset_delta) || !fields.skip(-1, key_length)) return false;
      const uint8_t* const key_end = fields.at;
      if (!fields.skip(-1, value_length) || !fields.skip_headers() || fields.at != fields.end) return false;

      const KeyDigest digest = key_length > 0 ? map.digest_of(key_end - key_length, static_cast<size_t>(key_length)) : KeyDigest{};
      map.prefetch(digest);
      records.push_back({digest, base_offset + static_cast<double>(offset_delta), timestamp_delta, start,
                         static_cast<uint32_t>(rest.at - body), key_length >= 0, value_length >= 0, false});
    }
    return rest.at == rest.end;
  }

  bool unpack(const Batch& batch) {
    Unpacker* const unpacker = unpackers_.find(codec_of(batch));
    if (unpacker == nullptr) return false;
    unpacker->begin(batch.header + HEADER_BYTES, batch.length - HEADER_BYTES);
    for (Piece piece = unpacker->next(); piece.length > 0; piece = unpacker->next()) {
      if (plain_.size() - batch.plain_start + piece.length > SIEVE_BATCH_BYTES_MAX) return false;
      plain_.insert(plain_.end(), piece.data, piece.data + piece.length);
    }
    return !unpacker->has_failed();
  }

  Unpackers unpackers_;
  std::vector<uint8_t> plain_;
};

// Returns how many bytes of `batches` it has mapped.
static size_t map_batches(Window& window, Words<uint8_t> batches, OffsetMap& map, double& free_keys, double dirty_offset) {
  size_t at = 0;
  while (window.fill(batches.data + at, batches.data + batches.length, map)) {
    for (const Window::Batch& batch : window.batches) {
      if (batch.is_declined || !(static_cast<double>(batch.end_record - batch.first_record) <= free_keys)) return at;
      for (size_t index = batch.first_record; index < batch.end_record; index++) {
        const Window::Record& record = window.records[index];
        if (record.has_key && record.offset >= dirty_offset && map.set(record.digest, record.offset)) free_keys--;
      }
      at += batch.length;
    }
  }
  return at;
}

// Writes the batch's retained records as an uncompressed batch of `length` bytes.
static void copy_retained(const Window& window, const Window::Batch& batch, uint32_t count, size_t length, uint8_t* out) {
  const uint32_t counted_field = __builtin_bswap32(static_cast<uint32_t>(length - UNCOUNTED_BYTES));
  const uint32_t count_field = __builtin_bswap32(count);
  std::memcpy(out, batch.header, HEADER_BYTES);
  std::memcpy(out + AT_LENGTH, &counted_field, sizeof(counted_field));
  std::memcpy(out + AT_RECORD_COUNT, &count_field, sizeof(count_field));
  out[AT_ATTRIBUTES + 1] &= ~COMPRESSION_MASK;
  out += HEADER_BYTES;
  const uint8_t* const body = window.body_of(batch);
  for (size_t index = batch.first_record; index < batch.end_record; index++) {
    const Window::Record& record = window.records[index];
    if (record.is_retained) out = std::copy(body + record.start, body + record.end, out);
  }
}

// Fills the batch's row, and advances `written`. Returns false if `output` lacks the room.
static bool sift_batch(Window& window, const Window::Batch& batch, const OffsetMap& map, double mapped_end_offset, double* row,
                       Words<uint8_t> output, size_t& written) {
  uint32_t count = 0;
  size_t length = HEADER_BYTES;
  bool has_tombstone = false;
  int64_t timestamp_delta_max = std::numeric_limits<int64_t>::min();
  for (size_t index = batch.first_record; index < batch.end_record; index++) {
    Window::Record& record = window.records[index];
    record.is_retained = record.offset >= mapped_end_offset || (record.has_key && record.offset >= map.get(record.digest));
    if (!record.is_retained) continue;
    count++;
    length += record.end - record.start;
    has_tombstone |= !record.has_value;
    timestamp_delta_max = std::max(timestamp_delta_max, record.timestamp_delta);
  }

  row[SIFTED_START] = static_cast<double>(written);
  if (has_tombstone || (count > 0 && count < batch.end_record - batch.first_record)) {
    if (length > output.length - written) return false;
    copy_retained(window, batch, count, length, output.data + written);
    written += length;
  }
  row[SIFTED_END] = static_cast<double>(written);
  row[SIFTED_RECORD_COUNT] = count;
  row[SIFTED_HAS_TOMBSTONE] = has_tombstone;
  row[SIFTED_TIMESTAMP_DELTA_MAX] = static_cast<double>(timestamp_delta_max);
  return true;
}

// Returns how many rows it has filled.
static size_t sift_batches(Window& window, Words<uint8_t> batches, const OffsetMap& map, double mapped_end_offset,
                           Words<double> rows, Words<uint8_t> output) {
  size_t at = 0;
  size_t filled = 0;
  size_t written = 0;
  while (window.fill(batches.data + at, batches.data + batches.length, map)) {
    for (const Window::Batch& batch : window.batches) {
      if (filled == rows.length / SIFTED_WORDS) return filled;
      double* const row = rows.data + filled * SIFTED_WORDS;
      if (batch.is_declined) row[SIFTED_RECORD_COUNT] = SIEVE_DECLINED;
      else if (!sift_batch(window, batch, map, mapped_end_offset, row, output, written)) return filled;
      filled++;
      at += batch.length;
    }
  }
  return filled;
}

// ---------------------------------------------------------------------------------------------------------------

// new RecordSieve()
class RecordSieve : public Napi::ObjectWrap<RecordSieve> {
 public:
  explicit RecordSieve(const Napi::CallbackInfo& info) : Napi::ObjectWrap<RecordSieve>(info) {}

  static void define(Napi::Env env, Napi::Object exports) {
    exports.Set("RecordSieve", DefineClass(env, "RecordSieve",
                                           {InstanceMethod<&RecordSieve::prepare_map>("prepareMap"),
                                            InstanceMethod<&RecordSieve::intact_bytes>("intactBytes"),
                                            InstanceMethod<&RecordSieve::map_keys>("mapKeys"),
                                            InstanceMethod<&RecordSieve::sift>("sift")}));
  }

 private:
  static Words<double> doubles_of(Napi::Value value) { return Words<double>::of(value.Env(), value, napi_float64_array); }

  static Napi::Value throw_usage(Napi::Env env, const char* signature) {
    Napi::TypeError::New(env, signature).ThrowAsJavaScriptException();
    return env.Undefined();
  }

  static std::optional<OffsetMap> map_of(Napi::Value tables_value, Napi::Value slots_value) {
    const Words<int32_t> tables = int32_words(tables_value.Env(), tables_value);
    const Words<int32_t> slots = int32_words(slots_value.Env(), slots_value);
    if (tables.length != KEY_TABLE_WORDS || slots.length < MAP_SLOT_WORDS) return std::nullopt;
    return OffsetMap(tables.data, slots.data, slots.length / MAP_SLOT_WORDS);
  }

  // prepareMap(slots: Int32Array): void
  Napi::Value prepare_map(const Napi::CallbackInfo& info) {
    const Words<int32_t> slots = int32_words(info.Env(), info[0]);
    if (!slots) return throw_usage(info.Env(), "prepareMap(slots: Int32Array)");
    request_huge_pages({reinterpret_cast<uint8_t*>(slots.data), slots.length * sizeof(int32_t)});
    return info.Env().Undefined();
  }

  // intactBytes(batches: Uint8Array): number
  Napi::Value intact_bytes(const Napi::CallbackInfo& info) {
    const Words<uint8_t> batches = bytes_of(info.Env(), info[0]);
    if (!batches) return throw_usage(info.Env(), "intactBytes(batches: Uint8Array)");
    size_t at = 0;
    for (size_t length; (length = whole_length(batches.data + at, batches.length - at)) > 0; at += length) {
      const uint8_t* const batch = batches.data + at;
      if (batch[AT_MAGIC] != 2) break;
      if (crc32c(0, batch + AT_ATTRIBUTES, length - AT_ATTRIBUTES) != big_endian<uint32_t>(batch + AT_CRC)) break;
    }
    return Napi::Number::New(info.Env(), static_cast<double>(at));
  }

  // mapKeys(batches: Uint8Array, tables: Int32Array, slots: Int32Array, freeKeys: Float64Array, dirtyOffset): number
  Napi::Value map_keys(const Napi::CallbackInfo& info) {
    const Napi::Env env = info.Env();
    const Words<uint8_t> batches = bytes_of(env, info[0]);
    std::optional<OffsetMap> map = map_of(info[1], info[2]);
    const Words<double> free_keys = doubles_of(info[3]);
    double dirty_offset;
    if (!batches || !map || free_keys.length != 1 || napi_get_value_double(env, info[4], &dirty_offset) != napi_ok) {
      return throw_usage(env, "mapKeys(batches: Uint8Array, tables: Int32Array, slots: Int32Array, freeKeys: Float64Array, dirtyOffset)");
    }
    const size_t mapped = map_batches(window_, batches, *map, free_keys.data[0], dirty_offset);
    window_.trim();
    return Napi::Number::New(env, static_cast<double>(mapped));
  }

  // sift(batches: Uint8Array, tables: Int32Array, slots: Int32Array, mappedEndOffset, rows: Float64Array,
  //      output: Uint8Array): number
  Napi::Value sift(const Napi::CallbackInfo& info) {
    const Napi::Env env = info.Env();
    const Words<uint8_t> batches = bytes_of(env, info[0]);
    const std::optional<OffsetMap> map = map_of(info[1], info[2]);
    const Words<double> rows = doubles_of(info[4]);
    const Words<uint8_t> output = bytes_of(env, info[5]);
    double mapped_end_offset;
    if (!batches || !map || !rows || !output || napi_get_value_double(env, info[3], &mapped_end_offset) != napi_ok) {
      return throw_usage(env, "sift(batches: Uint8Array, tables: Int32Array, slots: Int32Array, mappedEndOffset, rows: Float64Array, output: Uint8Array)");
    }
    const size_t filled = sift_batches(window_, batches, *map, mapped_end_offset, rows, output);
    window_.trim();
    return Napi::Number::New(env, static_cast<double>(filled));
  }

  Window window_;
};

void register_sieve(Napi::Env env, Napi::Object exports) {
  RecordSieve::define(env, exports);
  export_constants(exports, {
    {"KEY_BLOCK_BYTES", KEY_BLOCK_BYTES},
    {"KEY_TABLE_WORDS", KEY_TABLE_WORDS},
    {"MAP_SLOT_WORDS", MAP_SLOT_WORDS},
    {"SIFTED_WORDS", SIFTED_WORDS},
    {"SIFTED_RECORD_COUNT", SIFTED_RECORD_COUNT},
    {"SIFTED_HAS_TOMBSTONE", SIFTED_HAS_TOMBSTONE},
    {"SIFTED_TIMESTAMP_DELTA_MAX", SIFTED_TIMESTAMP_DELTA_MAX},
    {"SIFTED_START", SIFTED_START},
    {"SIFTED_END", SIFTED_END},
    {"SIEVE_DECLINED", SIEVE_DECLINED},
    {"SIEVE_BATCH_BYTES_MAX", SIEVE_BATCH_BYTES_MAX},
    {"SIEVE_BATCH_RECORDS_MAX", SIEVE_BATCH_RECORDS_MAX},
  });
}

}  // namespace millrace
