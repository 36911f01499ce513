// Moves replicas between the log directories of a broker, and says where they are.
import { LOG_DIRS_RATE } from '../../src/base/config/replication-rates.ts'
import { DESCRIBE_RELOCATIONS } from '../../src/base/model/private-calls.ts'
import { deleteConfigs, setConfigs } from '../../src/client/admin/configs.ts'
import { alterLogDirs, logDirsOf, nameOf } from '../../src/client/admin/disks.ts'
import { callBroker } from '../../src/client/admin/private-calls.ts'
import type { Client } from '../../src/client/client.ts'
import { until } from './until.ts'

/** Resolves to the paths of the directories with the replica and with its future copy. */
export async function placeOf(broker: Client, topic: string, partition = 0) {
  const directories = await logDirsOf(broker)
  const pathWith = (kind: 'replicas' | 'futures') =>
    directories.find((each) => each[kind].map(nameOf).includes(`${topic}-${partition}`))?.path
  return { current: pathWith('replicas'), future: pathWith('futures') }
}

/** Begins a move, and resolves to its error code. */
export async function requestMove(broker: Client, topic: string, to: string, partition = 0): Promise<number> {
  return (await alterLogDirs(broker, [{ topic, partition, to }]))[0]!
}

/** Resolves to the broker's report, once no move is under way. */
export async function whenMovesEnd(broker: Client) {
  const report = async () => (await callBroker(broker, DESCRIBE_RELOCATIONS, {}))!
  await until(async () => (await report()).count === 0)
  return report()
}

/** Moves the replica to the next log directory, and resolves to its path. Rejects if the replica stays. */
export async function moveOn(broker: Client, topic: string, partition = 0): Promise<string> {
  const paths = (await logDirsOf(broker)).map(({ path }) => path)
  const to = paths[(paths.indexOf((await placeOf(broker, topic, partition)).current!) + 1) % paths.length]!
  const error = await requestMove(broker, topic, to, partition)
  const { failures } = await whenMovesEnd(broker)
  if ((await placeOf(broker, topic, partition)).current === to) return to
  throw new Error(`${topic}-${partition} has not moved: error ${error}, ${JSON.stringify(failures)}`)
}

/** With null the moves are not throttled. */
export async function throttleMoves(broker: Client, nodeId: number, bytesPerSecond: number | null): Promise<void> {
  const resource = { broker: `${nodeId}` }
  const { errors } = await (bytesPerSecond === null
    ? deleteConfigs(broker, resource, [LOG_DIRS_RATE])
    : setConfigs(broker, resource, [{ name: LOG_DIRS_RATE, value: `${bytesPerSecond}` }]))
  if (errors.length > 0) throw new Error(errors.join('\n'))
}
