// Bounds the list of a broker's connections, for `millrace cluster connections`.
import type { ListedConnection } from '../../base/wire/generated/35-describe-log-dirs.ts'

const LISTED_MAX = 5000

export interface ConnectionList {
  readonly connectionCount: number
  readonly connections: ListedConnection[]
}

export function busiestOf<Each extends Pick<ListedConnection, 'receivedBytes' | 'sentBytes'>>(all: Each[]): Each[] {
  return all.sort((a, b) => b.receivedBytes + b.sentBytes - a.receivedBytes - a.sentBytes).slice(0, LISTED_MAX)
}

export function joinLists(lists: readonly ConnectionList[]): ConnectionList {
  const connectionCount = lists.reduce((sum, each) => sum + each.connectionCount, 0)
  return { connectionCount, connections: busiestOf(lists.flatMap(({ connections }) => connections)) }
}
