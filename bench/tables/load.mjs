// Opens a table in a fresh process, and prints what that has cost as JSON. It needs --expose-gc.
import { connect } from 'millrace/client'

const [bootstrap, name] = process.argv.slice(2)

function usedBytes() {
  // The second collection frees the buffers that the first has found unreachable.
  globalThis.gc()
  globalThis.gc()
  const { heapUsed, external } = process.memoryUsage()
  return heapUsed + external
}

const log = await connect({ bootstrap })
const bytesBefore = usedBytes()
const cpuBefore = process.cpuUsage()
const table = await log.table(name, { bytesMax: 2 ** 30 })
const { user, system } = process.cpuUsage(cpuBefore)
console.log(JSON.stringify({ rows: table.size, cpuSeconds: (user + system) / 1e6, bytes: usedBytes() - bytesBefore }))
await log.close()
