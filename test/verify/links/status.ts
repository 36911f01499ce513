// What `millrace status` says of a cluster.
import type { Status } from '../../../src/client/admin/health/report.ts'
import { millraceCommand } from '../../kit/broker-process.ts'
import type { Cluster } from '../../kit/cluster.ts'
import { run } from '../../kit/run.ts'

/** Resolves to null if the exit code does not go with the output. */
export async function statusOf(cluster: Cluster): Promise<Status | null> {
  const bootstrap = cluster.ids.map(cluster.addressOf).join()
  const { code, stdout } = await run(millraceCommand(['status', '--json', '-b', bootstrap]))
  const status: Status | null = stdout === '' ? null : JSON.parse(stdout)
  return code === (status?.isWell ? 0 : 1) ? status : null
}
