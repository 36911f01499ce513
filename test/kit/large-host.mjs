// A preload that makes a process see a host with HOST_CORES cores and 4 GiB for each.
//
// With HOST_BUSY_MS, every thread seems to run all the time for that long, then to sleep for as long, and so on. A
// broker's shards then begin, trade partitions and end, whatever its load is.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'

const cores = Number(process.env.HOST_CORES)
const busyMs = Number(process.env.HOST_BUSY_MS ?? 0)
const [cpu] = os.cpus()

os.availableParallelism = () => cores
os.cpus = () => Array(cores).fill(cpu)
os.totalmem = () => cores * 2 ** 32

function ranMs() {
  const nowMs = performance.now()
  return Math.floor(nowMs / (2 * busyMs)) * busyMs + Math.min(nowMs % (2 * busyMs), busyMs)
}

const { readFileSync } = fs
if (busyMs > 0) {
  fs.readFileSync = (path, ...rest) =>
    `${path}`.endsWith('/schedstat') ? `${Math.round(ranMs() * 1e6)} 0 0` : readFileSync(path, ...rest)
}
syncBuiltinESMExports()
