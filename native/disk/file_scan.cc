#include "disk/file_scan.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>
#include <vector>

#include "border.h"
#include "records/crc32c.h"

namespace millrace {
namespace {

constexpr int64_t PIECE_BYTES = 128 << 10;
constexpr int64_t HEADER_BYTES = 61;
// A batch's length field ends here, and counts the bytes after it.
constexpr int64_t LENGTH_END = 12;

struct Scan {
  int descriptor = -1;
  int64_t position = 0;
  int64_t length = 0;
  napi_deferred deferred = nullptr;
  napi_async_work work = nullptr;

  int error = 0;
  int64_t scanned = 0;
  int64_t batch_start = 0;
  uint32_t crc = 0;
  std::vector<uint8_t> headers;

  // A header may span two pieces. A corrupt length never leads backwards, so the headers stay within `length` bytes.
  void take(const uint8_t* piece, int64_t count) {
    crc = crc32c(crc, piece, static_cast<size_t>(count));
    while (batch_start < scanned + count) {
      const int64_t from = batch_start - scanned;
      headers.insert(headers.end(), piece + std::max<int64_t>(from, 0), piece + std::min(from + HEADER_BYTES, count));
      if (from + HEADER_BYTES > count) break;
      uint32_t field;
      std::memcpy(&field, headers.data() + headers.size() - HEADER_BYTES + LENGTH_END - sizeof(field), sizeof(field));
      batch_start += std::max<int64_t>(HEADER_BYTES, LENGTH_END + __builtin_bswap32(field));
    }
    scanned += count;
  }
};

void execute(napi_env, void* data) {
  Scan& scan = *static_cast<Scan*>(data);
  alignas(64) uint8_t piece[PIECE_BYTES];
  while (scan.scanned < scan.length && scan.error == 0) {
    const size_t wanted = static_cast<size_t>(std::min(PIECE_BYTES, scan.length - scan.scanned));
    const ssize_t count = pread(scan.descriptor, piece, wanted, scan.position + scan.scanned);
    if (count == 0) return;
    if (count > 0) scan.take(piece, count);
    else if (errno != EINTR) scan.error = errno;
  }
}

// The thread may be terminating. These calls then fail quietly, where those of node-addon-api would abort.
void complete(napi_env env, napi_status, void* data) {
  const std::unique_ptr<Scan> scan(static_cast<Scan*>(data));
  napi_delete_async_work(env, scan->work);
  napi_value result = nullptr;
  napi_value value = nullptr;
  if (scan->error != 0) {
    napi_create_string_utf8(env, std::strerror(scan->error), NAPI_AUTO_LENGTH, &value);
    napi_create_error(env, nullptr, value, &result);
    napi_reject_deferred(env, scan->deferred, result);
    return;
  }
  napi_create_object(env, &result);
  napi_create_int64(env, scan->scanned, &value);
  napi_set_named_property(env, result, "length", value);
  napi_create_uint32(env, scan->crc, &value);
  napi_set_named_property(env, result, "crc", value);
  napi_create_buffer_copy(env, scan->headers.size(), scan->headers.data(), nullptr, &value);
  napi_set_named_property(env, result, "headers", value);
  napi_resolve_deferred(env, scan->deferred, result);
}

// scanFile(descriptor: number, position: number, length: number): Promise<{ length, crc, headers }>
Napi::Value scan_file(const Napi::CallbackInfo& info) {
  Napi::Env env = info.Env();
  auto scan = std::make_unique<Scan>();
  const bool understood = napi_get_value_int32(env, info[0], &scan->descriptor) == napi_ok &&
                          napi_get_value_int64(env, info[1], &scan->position) == napi_ok &&
                          napi_get_value_int64(env, info[2], &scan->length) == napi_ok;
  if (!understood) return throw_range_error(env, "scanFile: a descriptor, a position and a length");
  napi_value promise = nullptr;
  const napi_value name = Napi::String::New(env, "scanFile");
  if (napi_create_promise(env, &scan->deferred, &promise) != napi_ok ||
      napi_create_async_work(env, nullptr, name, execute, complete, scan.get(), &scan->work) != napi_ok) {
    return env.Undefined();
  }
  napi_queue_async_work(env, scan.release()->work);
  return Napi::Value(env, promise);
}

}  // namespace

void register_file_scan(Napi::Env env, Napi::Object exports) {
  exports.Set("scanFile", Napi::Function::New(env, scan_file, "scanFile"));
}

}  // namespace millrace
