// One role of a service: `node service.mjs ROLE DIRECTORY`. It notes what it has done in a file of the role's name.
import { appendFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'millrace/client'

const [role, directory] = process.argv.slice(2)
const log = await connect({ bootstrap: process.env.MILLRACE_BOOTSTRAP })
const note = (line) => appendFileSync(`${directory}/${role}`, `${line}\n`)
const handle = ({ value }) => sleep(5).then(() => note(value))
const member = { group: role, topics: ['orders'] }

if (role === 'consumer') log.consume({ ...member, order: 'key', concurrency: 32 }, handle)
if (role === 'worker') {
  const config = { 'share.auto.offset.reset': 'earliest', 'share.delivery.count.limit': 10 }
  log.work({ ...member, concurrency: 64, config }, handle)
}
if (role === 'copier') {
  log.consumeBatches(member, (batch) =>
    log.transaction(role, (tx) => {
      for (const record of batch.records) tx.send('copies', record)
      tx.consumed(batch)
    }),
  )
  // This aborts what the last run has left open.
  await log.transaction(role, () => {})
}
if (role === 'producer') {
  const orders = await log.topic('orders')
  let count = 0
  const timer = setInterval(() => {
    const value = `${process.pid}-${count++}`
    orders
      .send({ key: `${count % 100}`, value })
      .then(({ partition, offset }) => note(`${partition} ${offset} ${value}`))
  }, 4)
  process.once('SIGTERM', () => {
    clearInterval(timer)
    void log.close()
  })
}
