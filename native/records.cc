// The sources of records/, compiled as one unit: see "Build and test" in README.md.
#include "records/batch.cc"
#include "records/batch_decompressor.cc"
#include "records/crc32c.cc"
#include "records/key_hashes.cc"
#include "records/records.cc"
#include "records/unpack_library.cc"
#include "records/unpack_lz4.cc"
#include "records/unpack_snappy.cc"
