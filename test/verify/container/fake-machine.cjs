// A preload that makes Node.js report VERIFY_CORES cores and VERIFY_MEMORY_BYTES of memory.
const { syncBuiltinESMExports } = require('node:module')
const os = require('node:os')

const { VERIFY_CORES, VERIFY_MEMORY_BYTES } = process.env
if (VERIFY_CORES !== undefined) os.availableParallelism = () => Number(VERIFY_CORES)
if (VERIFY_MEMORY_BYTES !== undefined) os.totalmem = () => Number(VERIFY_MEMORY_BYTES)
syncBuiltinESMExports()
