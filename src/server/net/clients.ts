// Shows a shard's connections to its features.
//
// Owner: the shard's loop.
import type { Clients } from '../shard/shard-options.ts'
import type { Connection } from './connection.ts'
import type { Connections } from './connections.ts'
import type { Requests } from './requests.ts'

/** `requests` is a function because it is built after the shard. */
export function clientsOf(connections: Connections, requests: () => Requests): Clients {
  return {
    open: () => connections.open(),
    close: (connection) => connections.close(connection as Connection),
    watch(watcher) {
      const { watchers } = requests()
      watchers.add(watcher)
      return () => watchers.delete(watcher)
    },
  }
}
