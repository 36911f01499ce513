// Measures deadlines: one that is cancelled, as for a fetch; one that is extended, as for a session; and one that
// expires.
//
//   npm run build:ts && node bench/lib/deadlines.bench.mjs [--small]
import { Deadlines } from '../../dist/base/lib/deadlines.js'
import { heading, row } from '../micro.mjs'

heading('A heap of deadlines, by how many wait')
for (const count of [100, 10_000, 100_000]) {
  const heap = new Deadlines()
  // The deadlines are scattered, as those of independent clients are.
  const items = Array.from({ length: count }, (_, i) => ({ deadlineMs: (i * 7919) % count, heapIndex: -1 }))
  for (const item of items) heap.add(item)
  let next = 0
  const one = { deadlineMs: 0, heapIndex: -1 }
  let deadlineMs = count
  await row(`add one that is last and take it out again, ${count} wait`, () => {
    one.deadlineMs = ++deadlineMs
    heap.add(one)
    heap.remove(one)
  })
  await row(`move any of them to the end, ${count} wait`, () => {
    next = (next + 7919) % count
    const item = items[next]
    heap.remove(item)
    item.deadlineMs = ++deadlineMs
    heap.add(item)
  })
  await row(`the first expires and is added again, ${count} wait`, () => {
    const item = heap.popDue(Number.POSITIVE_INFINITY)
    item.deadlineMs = ++deadlineMs
    heap.add(item)
  })
}
