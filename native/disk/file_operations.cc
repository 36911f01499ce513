#include "disk/file_operations.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

namespace millrace {

// Like a system call, each function here returns -1 after a failure, and leaves its errno.

static int list_names(const std::string& path, std::vector<std::string>& names) {
  DIR* const directory = opendir(path.c_str());
  if (directory == nullptr) return -1;
  for (;;) {
    errno = 0;
    const dirent* const entry = readdir(directory);
    if (entry == nullptr) break;
    std::string name = entry->d_name;
    if (name != "." && name != "..") names.push_back(std::move(name));
  }
  const int error = errno;
  closedir(directory);
  errno = error;
  return error == 0 ? 0 : -1;
}

/** It follows no link, and what does not exist counts as removed. */
static int remove_tree(const std::string& path) {
  struct stat status;
  if (lstat(path.c_str(), &status) != 0) return errno == ENOENT ? 0 : -1;
  const bool is_directory = S_ISDIR(status.st_mode);
  std::vector<std::string> names;
  if (is_directory && list_names(path, names) != 0) return errno == ENOENT ? 0 : -1;
  for (const std::string& name : names) {
    if (remove_tree(path + "/" + name) != 0) return -1;
  }
  return (is_directory ? rmdir(path.c_str()) : unlink(path.c_str())) == 0 || errno == ENOENT ? 0 : -1;
}

static int describe_file(FileOperation& operation) {
  struct stat status;
  const char* const path = operation.path.c_str();
  const int result = operation.kind == FILE_FSTAT  ? fstat(operation.descriptor, &status)
                     : operation.kind == FILE_STAT ? stat(path, &status)
                                                   : lstat(path, &status);
  if (result != 0) return -1;
  const double modified_ms = status.st_mtim.tv_sec * 1e3 + status.st_mtim.tv_nsec / 1e6;
  operation.numbers = {double(status.st_size), double(status.st_blocks), double(status.st_mode), double(status.st_nlink),
                       modified_ms};
  return 0;
}

static int describe_file_system(FileOperation& operation) {
  struct statfs status;
  if (statfs(operation.path.c_str(), &status) != 0) return -1;
  operation.numbers = {double(uint32_t(status.f_type)), double(status.f_bsize), double(status.f_frsize),
                       double(status.f_blocks),         double(status.f_bfree), double(status.f_bavail)};
  return 0;
}

static int64_t call_system(FileOperation& operation) {
  const int descriptor = operation.descriptor;
  const char* const path = operation.path.c_str();
  switch (operation.kind) {
    case FILE_OPEN:
      return open(path, static_cast<int>(operation.number) | O_CLOEXEC, static_cast<mode_t>(operation.mode));
    case FILE_CLOSE:
      // The descriptor is gone after an interruption too.
      return close(descriptor) == 0 || errno == EINTR ? 0 : -1;
    case FILE_READ:
      return pread(descriptor, operation.bytes, operation.length, operation.number);
    case FILE_WRITE:
      return pwrite(descriptor, operation.bytes, operation.length, operation.number);
    case FILE_FSYNC:
      return fsync(descriptor);
    case FILE_FDATASYNC:
      return fdatasync(descriptor);
    case FILE_TRUNCATE:
      return ftruncate(descriptor, operation.number);
    case FILE_FSTAT:
    case FILE_STAT:
    case FILE_LSTAT:
      return describe_file(operation);
    case FILE_STATFS:
      return describe_file_system(operation);
    case FILE_LIST:
      operation.names.clear();
      return list_names(operation.path, operation.names);
    case FILE_MKDIR:
      return mkdir(path, S_IRWXU);
    case FILE_RENAME:
      return rename(path, operation.other_path.c_str());
    case FILE_REMOVE:
      return remove_tree(operation.path);
    default:
      errno = EINVAL;
      return -1;
  }
}

void carry_out(FileOperation& operation) {
  do {
    operation.result = call_system(operation);
  } while (operation.result < 0 && errno == EINTR);
  if (operation.result < 0) operation.result = -errno;
}

}  // namespace millrace
