// The `sticky` assignor of streams groups. Pure.
//
// Members differ by one active task at most. Within that a task stays where it was, or goes where a standby has its
// state. A standby goes to a process that does not hold its task yet, so a group with too few processes has fewer
// standbys.
import { each, type Partition, type Partitions, partitionsOf } from '../modern/partitions.ts'
import { ACTIVE, STANDBY } from './tasks.ts'

export interface AssignedMember {
  readonly processId: string
  readonly target: Partitions
}

export interface AssignedSubtopology {
  readonly id: string
  readonly taskCount: number
  readonly isStateful: boolean
}

interface Seat {
  readonly processId: string
  readonly tasks: Partition[]
}

interface Task {
  readonly subtopology: AssignedSubtopology
  readonly partition: number
  /** The members that had it, in either role. */
  readonly wasActive: Seat[]
  readonly wasStandby: Seat[]
  /** The processes that get it. */
  readonly holders: Set<string>
}

/** Returns the members' targets. Of two members with as many tasks, the earlier gives one up, or gets one. */
export function assignTasks(
  members: readonly AssignedMember[],
  subtopologies: readonly AssignedSubtopology[],
  standbyReplicas: number,
): Partitions[] {
  if (members.length === 0) return []
  const seats = members.map(({ processId }): Seat => ({ processId, tasks: [] }))
  const byId = new Map(subtopologies.map((subtopology) => [subtopology.id, tasksOf(subtopology)]))
  for (const [i, { target }] of members.entries()) {
    for (const [key, partition] of each(target))
      byId.get(key.slice(1))?.[partition]?.[key.startsWith(ACTIVE) ? 'wasActive' : 'wasStandby'].push(seats[i]!)
  }
  const tasks = [...byId.values()].flat()
  assignActive(tasks, seats)
  const copies = Math.min(standbyReplicas, new Set(seats.map(({ processId }) => processId)).size - 1)
  if (copies > 0) assignStandbys(tasks, seats, copies)
  return seats.map((seat) => partitionsOf(seat.tasks))
}

function tasksOf(subtopology: AssignedSubtopology): Task[] {
  return Array.from({ length: subtopology.taskCount }, (_, partition) => ({
    subtopology,
    partition,
    wasActive: [],
    wasStandby: [],
    holders: new Set(),
  }))
}

function assignActive(tasks: readonly Task[], seats: readonly Seat[]): void {
  const share = Math.floor(tasks.length / seats.length)
  let extras = tasks.length % seats.length
  const offer = (task: Task, seat: Seat): boolean => {
    if (task.holders.size > 0 || seat.tasks.length > share || (seat.tasks.length === share && extras === 0))
      return false
    if (seat.tasks.length === share) extras--
    give(task, seat, ACTIVE)
    return true
  }
  // In this order a member that must give up tasks keeps some of every subtopology.
  const byPartition = [...tasks].sort((a, b) => a.partition - b.partition)
  for (const role of ['wasActive', 'wasStandby'] as const)
    for (const task of byPartition) task[role].some((seat) => offer(task, seat))
  // The rest is dealt in turns, so that each subtopology is spread.
  const turns = byProcessInTurns(seats)
  for (const task of tasks) {
    while (task.holders.size === 0) {
      const seat = turns.shift()!
      if (offer(task, seat)) turns.push(seat)
    }
  }
}

/** Returns the first member of each process, then the second of each, and so on. */
function byProcessInTurns(seats: readonly Seat[]): Seat[] {
  const seen = new Map<string, number>()
  const ranked = seats.map((seat) => {
    const rank = seen.get(seat.processId) ?? 0
    seen.set(seat.processId, rank + 1)
    return { seat, rank }
  })
  return ranked.sort((a, b) => a.rank - b.rank).map(({ seat }) => seat)
}

function assignStandbys(tasks: readonly Task[], seats: readonly Seat[], copies: number): void {
  const stateful = tasks.filter(({ subtopology }) => subtopology.isStateful)
  const share = Math.ceil((tasks.length + copies * stateful.length) / seats.length)
  const lacks = (task: Task, seat: Seat) => task.holders.size <= copies && !task.holders.has(seat.processId)
  for (const task of stateful) {
    for (const seat of [...task.wasStandby, ...task.wasActive])
      if (seat.tasks.length < share && lacks(task, seat)) give(task, seat, STANDBY)
  }
  for (const task of stateful) {
    while (task.holders.size <= copies) {
      const free = [...task.wasStandby, ...seats].filter((seat) => lacks(task, seat))
      give(
        task,
        free.reduce((least, seat) => (seat.tasks.length < least.tasks.length ? seat : least)),
        STANDBY,
      )
    }
  }
}

function give(task: Task, seat: Seat, role: string): void {
  task.holders.add(seat.processId)
  seat.tasks.push([role + task.subtopology.id, task.partition, 0])
}
