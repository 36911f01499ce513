// Does tiered storage keep every record, with real clients and MinIO?
//
//   npm run verify -- tiering [--only history,kills,…] [--small]     needs kcat, micromamba, Python, a JDK and Maven
//
//   history     1 GB of real lines leaves the disk, and reads back from any offset and time, also after kill -9
//   requests    counts the requests for 1 GB in a segment of the default size
//   cache       50 partitions pass through a cache of 32 MiB
//   outage      the bucket is down for a minute, and then slow
//   compaction  10,000 keys with 20 values each, and some deleted
//   disk        a small disk evicts early, and the cache leaves it room. It needs root
//   kills       transactions on three nodes with 20 kills of leaders; then a restore on wiped disks, and a deletion
//   replica     a new replica of 1 GB
//   kafka       the history of a topic that Apache Kafka has tiered comes over, and goes back
import { runParts } from '../../../verify/lib/parts.ts'
import { type Report, requirePrograms, verify } from '../../../verify/lib/verify.ts'
import { kafka, kills, replica } from './parts/clusters.ts'
import { cache, compaction, disk, history, outage, requests } from './parts/one-node.ts'

await verify('tiering', { only: { type: 'string' } }, ({ only, small }, report) => {
  requirePrograms('kcat', 'micromamba')
  const bytes = small ? 2e8 : 1e9
  const parts = {
    history: (report: Report) => history(report, bytes),
    requests: (report: Report) => requests(report, bytes),
    cache: (report: Report) => cache(report, bytes),
    outage: (report: Report) => outage(report, small ? 10_000 : 60_000),
    compaction,
    disk,
    kills: (report: Report) => kills(report, small ? 3 : 20),
    replica: (report: Report) => replica(report, bytes),
    kafka,
  }
  return runParts(parts, only ?? (small ? 'history,compaction,kills' : undefined), report)
})
