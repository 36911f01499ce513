#include "records/records.h"

#include <algorithm>
#include <vector>

namespace millrace {

static constexpr int64_t NO_TIME = std::numeric_limits<int64_t>::max();
// A zero, and the id in four bytes.
static constexpr int32_t SCHEMA_PREFIX_BYTES = 5;

// Reads forward over the pieces of a batch, and never past the last. After an overrun, `failed` stays set.
class Cursor {
 public:
  Cursor(const uint8_t* body, size_t length, Unpacker* unpacker, size_t bytes_max)
      : unpacker_(unpacker), bytes_left_(bytes_max) {
    if (unpacker == nullptr) {
      set_piece({body, length});
    } else {
      unpacker->begin(body, length);
    }
  }

  const uint8_t* at = nullptr;
  const uint8_t* end = nullptr;
  bool failed = false;
  bool is_too_long = false;

  /** The bytes left in the current piece. */
  size_t left() const { return static_cast<size_t>(end - at); }
  /** The position from the first byte of the first piece. */
  uint64_t position() const { return before_ + static_cast<uint64_t>(at - piece_); }

  /** Whether there is another byte, if need be in the next piece. Corrupt input returns false and sets `failed`. */
  bool has_more() { return at < end || begin_piece(); }

  /** A zigzag varint of five bytes at most; bits above the 32nd are dropped, as Kafka does. */
  int32_t varint() {
    uint32_t value = 0;
    for (int shift = 0; shift < 35 && has_more(); shift += 7) {
      const uint32_t byte = *at++;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return static_cast<int32_t>((value >> 1) ^ (0 - (value & 1)));
    }
    failed = true;
    return 0;
  }

  /** A zigzag varint of ten bytes at most. One of more than eight is beyond any timestamp, and returned as NO_TIME. */
  int64_t varlong() {
    uint64_t value = 0;
    for (int shift = 0; shift < 70 && has_more(); shift += 7) {
      const uint64_t byte = *at++;
      if (shift < 56) value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return shift < 56 ? static_cast<int64_t>((value >> 1) ^ (0 - (value & 1))) : NO_TIME;
    }
    failed = true;
    return 0;
  }

  void skip(size_t count) {
    while (count > left()) {
      count -= left();
      at = end;
      if (!begin_piece()) {
        failed = true;
        return;
      }
    }
    at += count;
  }

  /** Skips a length and that many bytes, and returns the length. `least` is -1 where null is allowed. */
  int32_t skip_field(int32_t least) {
    const int32_t length = varint();
    if (length > 0) {
      skip(static_cast<size_t>(length));
    } else if (length < least) {
      failed = true;
    }
    return length;
  }

  /** Like `skip_field` for a key, which it adds to `keys` unless it is null. */
  int32_t hash_key(KeyHash hash, KeySpread& keys) {
    const int32_t length = varint();
    if (length < -1) failed = true;
    if (length < 0 || failed) return length;
    const size_t count = static_cast<size_t>(length);
    if (count <= left()) {
      keys.add(hash, at, count);
      at += count;
      return length;
    }

    // The key spans pieces. The copy grows with the bytes that are really there, whatever the length claims.
    std::vector<uint8_t> key;
    while (key.size() < count && has_more()) {
      const size_t taken = std::min(count - key.size(), left());
      key.insert(key.end(), at, at + taken);
      at += taken;
    }
    if (key.size() < count) failed = true;
    else keys.add(hash, key.data(), count);
    return length;
  }

  /** Like `skip_field` for a key or a value, whose schema id it adds to `shared` unless it is null. */
  int32_t read_schema_id(SharedSchemaId& shared) {
    const int32_t length = varint();
    if (length < -1) failed = true;
    if (length < 0 || failed) return length;
    uint64_t prefix = 0;
    int32_t count = 0;
    for (; count < std::min(length, SCHEMA_PREFIX_BYTES) && has_more(); count++) prefix = (prefix << 8) | *at++;
    shared.add(count == SCHEMA_PREFIX_BYTES && prefix <= INT32_MAX ? static_cast<int32_t>(prefix) : 0);
    skip(static_cast<size_t>(length - count));
    return length;
  }

  /** Like `skip_field` for a header's name. Returns whether that may be `__key_schema_id` or `__value_schema_id`. */
  bool skip_header_name() {
    const int32_t length = varint();
    if (length < 0) failed = true;
    if (failed) return false;
    const bool may_name_schema = (length == 15 || length == 17) && has_more() && *at == '_';
    skip(static_cast<size_t>(length));
    return may_name_schema;
  }

 private:
  void set_piece(Piece piece) {
    at = piece_ = piece.data;
    end = at + piece.length;
  }

  bool begin_piece() {
    if (failed || unpacker_ == nullptr) return false;
    before_ += static_cast<uint64_t>(end - piece_);
    set_piece(unpacker_->next());
    failed = unpacker_->has_failed();
    is_too_long = left() > bytes_left_;
    if (is_too_long) failed = true;
    if (failed) end = at;
    bytes_left_ -= left();
    return at < end;
  }

  Unpacker* const unpacker_;
  size_t bytes_left_;
  const uint8_t* piece_ = nullptr;
  uint64_t before_ = 0;
};

// Skips the headers, which end the record. A schema id in a header counts before that of the key or the value.
static void skip_headers(Cursor& cursor, SeenRecords& seen) {
  const int32_t count = cursor.varint();
  if (count < 0) cursor.failed = true;
  for (int32_t index = 0; index < count && !cursor.failed; index++) {
    if (cursor.skip_header_name()) {
      seen.key_schema.add(0);
      seen.value_schema.add(0);
    }
    cursor.skip_field(-1);
  }
}

static int64_t clamped(int64_t time) { return std::clamp(time, -TIME_MAX, TIME_MAX); }

// Tracks a batch's timestamps as deltas, so that the walk needs no additions.
struct Deltas {
  // The delta of a record without a timestamp.
  int64_t none;
  int64_t least = std::numeric_limits<int64_t>::max();
  int64_t most = std::numeric_limits<int64_t>::min();

  inline void add(int64_t delta) {
    if (delta == none) return;
    least = std::min(least, delta);
    most = std::max(most, delta);
  }
};

static constexpr uint32_t ZIGZAG_NULL = 1;

// The fast path reads at most this far without checking the record's end.
static constexpr size_t PLAIN_SLACK_BYTES = 16;

// Stands for a varint of more than three bytes. The value is odd, so every check of a length rejects it.
static constexpr uint32_t NOT_SHORT = UINT32_MAX;

// Reads a varint of at most three bytes, unsigned. A longer one is NOT_SHORT.
static inline uint32_t read_short(const uint8_t*& at) {
  const uint32_t first = at[0];
  if (first < 0x80) {
    at += 1;
    return first;
  }
  const uint32_t second = at[1];
  const uint32_t both = first - 0x80 + (second << 7);
  if (second < 0x80) [[likely]] {
    at += 2;
    return both;
  }
  const uint32_t third = at[2];
  at += 3;
  return third < 0x80 ? both - 0x4000 + (third << 14) : NOT_SHORT;
}

// Skips a short length (-1 for null) and that many bytes. Returns false unless a byte of the record is left after them.
static inline bool skip_short_field(const uint8_t*& at, const uint8_t* end, uint32_t& zigzag) {
  zigzag = read_short(at);
  if (zigzag == ZIGZAG_NULL) return at < end;
  if ((zigzag & 1) != 0 || static_cast<ptrdiff_t>(zigzag >> 1) >= end - at) [[unlikely]] return false;
  at += zigzag >> 1;
  return true;
}

// Whether short headers fill the record from `at` to `end`.
static bool are_plain_headers(const uint8_t* at, const uint8_t* end) {
  uint32_t count = read_short(at);
  if ((count & 1) != 0) return false;
  for (uint32_t zigzag; count > 0; count -= 2) {
    if (at >= end || !skip_short_field(at, end, zigzag) || zigzag == ZIGZAG_NULL) return false;
    if (!skip_short_field(at, end + 1, zigzag)) return false;
  }
  return at == end;
}

// The fast path: accepts up to `count_max` records of the usual kind, and returns how many. Their varints have three
// bytes at most, and their offset deltas count up from `delta`. They are not among the last bytes of the piece, so no
// varint needs a bounds check. The record that stops the loop is never rejected here: the slow path checks it.
//
// The loop works on copies. A byte may alias anything, so the compiler would store the originals before each load.
static int32_t accept_plain_records(Cursor& cursor, uint32_t delta, int32_t count_max, SeenRecords& found, Deltas& times) {
  if (cursor.left() <= PLAIN_SLACK_BYTES) return 0;
  const uint8_t* const limit = cursor.end - PLAIN_SLACK_BYTES;
  const uint8_t* record = cursor.at;
  Deltas seen = times;
  uint32_t last_timestamp = NOT_SHORT;
  bool is_any_key_null = false;
  uint32_t length_max = 0;
  int32_t count = 0;
  for (; count < count_max; count++) {
    const uint8_t* at = record;
    const uint32_t length = read_short(at);
    if ((length & 1) != 0 || static_cast<ptrdiff_t>(length >> 1) > limit - at) [[unlikely]] break;
    const uint8_t* const end = at + (length >> 1);
    at += 1;
    const uint32_t timestamp = read_short(at);
    if (timestamp == NOT_SHORT || read_short(at) != (delta + count) << 1) [[unlikely]] break;
    uint32_t key, value;
    if (!skip_short_field(at, end, key) || !skip_short_field(at, end, value)) [[unlikely]] break;
    if ((at + 1 != end || *at != 0) && !are_plain_headers(at, end)) break;
    is_any_key_null |= key == ZIGZAG_NULL;
    length_max = std::max(length_max, length);
    if (timestamp != last_timestamp) seen.add(static_cast<int32_t>((timestamp >> 1) ^ (0 - (timestamp & 1))));
    last_timestamp = timestamp;
    record = end;
  }
  cursor.at = record;
  found.has_null_key |= is_any_key_null;
  found.length_max = std::max(found.length_max, static_cast<int32_t>(length_max >> 1));
  times = seen;
  return count;
}

// Whether the records fill the body exactly, with offset deltas 0, 1, 2 … or, with gaps allowed, ascending ones up to
// the batch's last.
static bool are_valid(Cursor& cursor, const RecordRules& rules, SeenRecords& seen, Deltas& times) {
  const bool hashes_keys = rules.key_hash != KeyHash::NONE;
  const bool reads_ids = rules.reads_schema_ids;
  int64_t delta_min = 0;
  for (int32_t index = 0; index < rules.count; index++) {
    const int64_t deltas_left = rules.last_offset_delta - delta_min + 1;
    const int32_t count_max = static_cast<int32_t>(std::min<int64_t>(rules.count - index, deltas_left));
    // The fast path skips keys and values, so that the topics which need neither do not pay for a test in its loop.
    const int32_t plain =
        hashes_keys || reads_ids ? 0 : accept_plain_records(cursor, static_cast<uint32_t>(delta_min), count_max, seen, times);
    index += plain;
    delta_min += plain;
    if (index == rules.count) break;
    const int32_t length = cursor.varint();
    if (cursor.failed || length < 0) return false;
    seen.length_max = std::max(seen.length_max, length);
    const uint64_t end = cursor.position() + static_cast<uint64_t>(length);
    cursor.skip(1);  // attributes, of which none is defined
    const int64_t timestamp_delta = cursor.varlong();
    const int32_t delta = cursor.varint();
    if (delta < delta_min || delta > rules.last_offset_delta || (delta > delta_min && !rules.has_gaps)) return false;
    const int32_t key_length = hashes_keys ? cursor.hash_key(rules.key_hash, seen.keys)
                               : reads_ids ? cursor.read_schema_id(seen.key_schema)
                                           : cursor.skip_field(-1);
    seen.has_null_key |= key_length < 0;
    if (reads_ids) cursor.read_schema_id(seen.value_schema);
    else cursor.skip_field(-1);
    skip_headers(cursor, seen);
    if (cursor.failed || cursor.position() != end) return false;
    times.add(clamped(timestamp_delta));
    delta_min = int64_t{delta} + 1;
  }
  return !cursor.has_more() && !cursor.failed;
}

RecordsVerdict walk_records(const uint8_t* body, size_t length, Unpacker* unpacker, const RecordRules& rules, SeenRecords& seen) {
  Cursor cursor(body, length, unpacker, rules.bytes_max);
  const int64_t base = clamped(rules.base_timestamp);
  Deltas times{NO_TIMESTAMP - base};
  if (!are_valid(cursor, rules, seen, times)) {
    return cursor.is_too_long ? RecordsVerdict::TOO_LONG : RecordsVerdict::INVALID;
  }
  if (times.least <= times.most) {
    seen.timestamp_max = clamped(base + times.most);
    seen.timestamp_min = clamped(base + times.least);
  }
  return RecordsVerdict::VALID;
}

}  // namespace millrace
