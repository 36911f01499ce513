// `millrace disk empty`: cordons a log directory, and spreads its replicas over the other directories of its broker.
import { CORDONED } from '../../../base/config/cordoned-directories.ts'
import { setConfigs } from '../../../client/admin/configs.ts'
import { type LogDir, logDirsOf, nameOf } from '../../../client/admin/disks.ts'
import { megabytes } from '../cluster/balance.ts'
import type { Result } from '../remote.ts'
import { table } from '../table.ts'
import { InputError, type Terminal } from '../terminal.ts'
import { type Broker, directoryAt, moveAll, reportOf, type SizedMove } from './moves.ts'

/** A cordon reaches the controller with the next heartbeat, so a few more replicas may arrive. */
const ROUNDS_MAX = 5
/** An empty replica counts as this large, so that such replicas are spread too. */
const WEIGHT_BYTES_MIN = 1 << 20

export async function emptyDirectory(
  broker: Broker,
  given: string,
  { cordon, dryRun = false }: { readonly cordon: boolean; readonly dryRun?: boolean },
  terminal: Terminal,
): Promise<Result> {
  await reportOf(broker)
  let directories = await logDirsOf(broker.client)
  const { path } = directoryAt(directories, given)
  let plan = planEmptying(directories, path)
  if (cordon) await addCordon(broker, directories, path, dryRun)
  if (dryRun) {
    const rows = plan.map(({ topic, partition, bytes, to }) => [topic, partition, megabytes(bytes), to])
    const text = plan.length === 0 ? `${path} is empty` : table(['TOPIC', 'PARTITION', 'MB', 'TO'], rows)
    return { json: { broker: broker.id, directory: path, moves: plan }, text }
  }
  const moves: SizedMove[] = []
  let errors: string[] = []
  for (let round = 0; plan.length > 0 && errors.length === 0; round++) {
    if (round === ROUNDS_MAX) errors = [`new replicas keep arriving in ${path}`]
    else {
      errors = await moveAll(broker, plan, terminal)
      directories = await logDirsOf(broker.client)
      const left = new Set(directoryAt(directories, path).replicas.map(nameOf))
      for (const move of plan) if (!left.has(nameOf(move))) moves.push(move)
      if (errors.length === 0) plan = planEmptying(directories, path)
    }
  }
  const isEmpty = errors.length === 0
  const { isCordoned } = directoryAt(await logDirsOf(broker.client), path)
  const state = `${path} is empty, and ${isCordoned ? 'takes no' : 'still takes'} new partitions`
  return {
    json: { broker: broker.id, directory: path, isEmpty, isCordoned, moves },
    text: [`${moves.length} replicas have moved`, ...(isEmpty ? [state] : [])].join('\n'),
    errors,
  }
}

/** Gives each replica, the largest first, to the directory with the most room left. Pure. */
export function planEmptying(directories: readonly LogDir[], path: string): SizedMove[] {
  const source = directoryAt(directories, path)
  if (source.isOffline) throw new InputError(`${path} is offline, so nothing can be copied from it`)
  const targets = directories
    .filter((each) => each !== source && !each.isOffline && !each.isCordoned)
    .map(({ path, usableBytes }) => ({ path, usableBytes, weightBytes: 0 }))
  if (targets.length === 0) throw new InputError('the broker has no other log directory that takes replicas')
  // A command that was interrupted has left its moves under way, and they keep their directories.
  const underWay = new Map(
    directories.flatMap(({ path, futures }) => futures.map((each) => [nameOf(each), { ...each, path }])),
  )
  const leaving = [...source.replicas]
    .sort((a, b) => b.bytes - a.bytes)
    .map((replica) => {
      const future = underWay.get(nameOf(replica))
      const begun = targets.find((each) => each.path === future?.path)
      const target =
        begun ?? targets.reduce((a, b) => (b.usableBytes - b.weightBytes > a.usableBytes - a.weightBytes ? b : a))
      target.usableBytes -= replica.bytes - (begun === undefined ? 0 : future!.bytes)
      target.weightBytes += Math.max(0, WEIGHT_BYTES_MIN - replica.bytes)
      if (target.usableBytes < 0)
        throw new InputError(`the other log directories have too little room for ${nameOf(replica)}`)
      return { ...replica, to: target.path }
    })
  // These are on their way into the directory. A move to where they are cancels that.
  const arriving = directories.flatMap(({ path: to, replicas }) =>
    replicas.filter((each) => underWay.get(nameOf(each))?.path === path).map((each) => ({ ...each, bytes: 0, to })),
  )
  return [...arriving, ...leaving]
}

async function addCordon(broker: Broker, directories: readonly LogDir[], path: string, dryRun: boolean): Promise<void> {
  if (directoryAt(directories, path).isCordoned) return
  const value = directories.flatMap((each) => (each.isCordoned || each.path === path ? each.path : [])).join()
  const { errors } = await setConfigs(broker.client, { broker: `${broker.id}` }, [{ name: CORDONED, value }], dryRun)
  if (errors.length > 0)
    throw new InputError(`nothing has moved, because ${path} cannot be cordoned: ${errors[0]}. Or use --no-cordon`)
}
