// A preload that makes a process see a host with HOST_CORES cores and 4 GiB for each. No thread seems to wait
// for a core.
//
// With HOST_BUSY_MS, every thread seems to run all the time for that long, then to sleep for as long, and so on. A
// broker's shards then begin, trade partitions and end, whatever its load is.
//
// With HOST_LOAD_TIMES, every thread seems to run that many times as long as it does, as under a higher load.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'

const cores = Number(process.env.HOST_CORES)
const busyMs = Number(process.env.HOST_BUSY_MS ?? 0)
const loadTimes = Number(process.env.HOST_LOAD_TIMES ?? 0)
const [cpu] = os.cpus()

os.availableParallelism = () => cores
os.cpus = () => Array(cores).fill(cpu)
os.totalmem = () => cores * 2 ** 32

function ranInWaves() {
  const nowMs = performance.now()
  return 1e6 * (Math.floor(nowMs / (2 * busyMs)) * busyMs + Math.min(nowMs % (2 * busyMs), busyMs))
}

/** The time in which a thread has waited for one of this machine's cores would have been work on one of its own. */
function ranOnOwnCore(schedstat) {
  const [ran, waited] = schedstat.split(' ').map(Number)
  return loadTimes > 0 ? ran * loadTimes : ran + waited
}

const { readFileSync } = fs
fs.readFileSync = (path, ...rest) => {
  if (!`${path}`.endsWith('/schedstat')) return readFileSync(path, ...rest)
  return `${Math.round(busyMs > 0 ? ranInWaves() : ranOnOwnCore(readFileSync(path, 'latin1')))} 0 0`
}
syncBuiltinESMExports()
