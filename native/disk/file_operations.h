// The system calls of a FileThreads. Each blocks, and may run on any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace millrace {

enum FileOperationKind : int32_t {
  FILE_OPEN,
  FILE_CLOSE,
  FILE_READ,
  FILE_WRITE,
  FILE_FSYNC,
  FILE_FDATASYNC,
  FILE_TRUNCATE,
  FILE_FSTAT,
  FILE_STAT,
  FILE_LSTAT,
  FILE_STATFS,
  FILE_LIST,
  FILE_MKDIR,
  FILE_RENAME,
  FILE_REMOVE,
};

/** src/base/native/file-contract.ts says which members each kind uses. */
struct FileOperation {
  int64_t ticket = 0;
  int32_t kind = 0;
  int descriptor = -1;
  std::string path;
  std::string other_path;
  int64_t number = 0;
  int64_t mode = 0;
  uint8_t* bytes = nullptr;
  size_t length = 0;

  /** A negative errno after a failure. */
  int64_t result = 0;
  std::vector<double> numbers;
  std::vector<std::string> names;
};

void carry_out(FileOperation& operation);

}  // namespace millrace
