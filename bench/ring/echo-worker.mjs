// The other thread of ring.bench.mjs, which echoes each message and publishes the results together. It spins, or it
// sleeps as a shard does: it sets its flag, checks once more, and waits for its bell.
import { workerData } from 'node:worker_threads'
import { RingReader } from '../../dist/base/ring/reader.js'
import { SleepFlags } from '../../dist/base/ring/sleep.js'
import { RingWriter } from '../../dist/base/ring/writer.js'

const { requests, results, sleep, bell, sleeps } = workerData
const flags = new SleepFlags(sleep)
const word = new Int32Array(bell)
const writer = new RingWriter(results)
let isOver = false
const reader = new RingReader(requests, (words, at) => {
  if (words[at] < 0) isOver = true
  writer.words[writer.claim()] = words[at]
})

while (!isOver) {
  if (flags.takeNews(0) && reader.poll() > 0) writer.publish()
  else if (sleeps) {
    const rung = Atomics.load(word, 0)
    flags.fallAsleep(0)
    if (!flags.hasNews(0)) Atomics.wait(word, 0, rung)
    flags.awake(0)
  }
}
