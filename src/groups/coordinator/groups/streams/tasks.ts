// Holds the tasks of a streams group as `Partitions`, so that they are reconciled like those of a consumer group. A key
// is a role's digit, followed by the subtopology's id.
import type { TaskIds } from '../../../../base/wire/generated/88-streams-group-heartbeat.ts'
import { type Partitions, partitionsOf } from '../modern/partitions.ts'

export const ACTIVE = '0'
export const STANDBY = '1'
/** No warm-up task is assigned. One that the log has is revoked. */
const WARMUP = '2'

/** Requests, responses and records have tasks in this form. */
export interface TaskLists<Tasks = TaskIds> {
  readonly activeTasks: Tasks[]
  readonly standbyTasks: Tasks[]
  readonly warmupTasks: Tasks[]
}

/** `sinceEpochOf` returns the epoch since which the member has held the task at an index. */
export function fromLists<Tasks extends TaskIds>(
  lists: TaskLists<Tasks>,
  sinceEpochOf: (tasks: Tasks, index: number) => number = () => 0,
): Partitions {
  const of = (role: string, list: readonly Tasks[]) =>
    list.flatMap((tasks) =>
      tasks.partitions.map((partition, i) => [role + tasks.subtopologyId, partition, sinceEpochOf(tasks, i)] as const),
    )
  return partitionsOf([
    ...of(ACTIVE, lists.activeTasks),
    ...of(STANDBY, lists.standbyTasks),
    ...of(WARMUP, lists.warmupTasks),
  ])
}

export function toLists(all: Partitions): TaskLists {
  const of = (role: string) =>
    [...all.keys()]
      .filter((key) => key.startsWith(role))
      .sort()
      .map((key) => ({ subtopologyId: key.slice(1), partitions: [...all.get(key)!.keys()].sort((a, b) => a - b) }))
  return { activeTasks: of(ACTIVE), standbyTasks: of(STANDBY), warmupTasks: of(WARMUP) }
}
