// Writes each record of the topic `orders` to PostgreSQL exactly once. Any number of these may run, and may be killed
// at any time.
//
//   psql -f tables.sql && MILLRACE_BOOTSTRAP=127.0.0.1:9092 node sink.mjs      # PGHOST and PGUSER choose the database
import { connect } from 'millrace/client'
import pg from 'pg'

const database = new pg.Pool()
database.on('error', (error) => process.emitWarning(`an idle connection has failed: ${error.message}`))
const log = await connect({ bootstrap: process.env.MILLRACE_BOOTSTRAP ?? '127.0.0.1:9092' })

async function load(topic, partition) {
  await database.query('INSERT INTO offsets VALUES ($1, $2, 0) ON CONFLICT DO NOTHING', [topic, partition])
  const { rows } = await database.query('SELECT next, epoch FROM offsets WHERE topic = $1 AND partition = $2', [
    topic,
    partition,
  ])
  return { next: Number(rows[0].next), epoch: rows[0].epoch }
}

// One statement is one transaction. It inserts nothing unless the stored offset is still `from`, which fences a former
// owner.
async function store({ topic, partition, from, next, epoch, records }) {
  const { rowCount } = await database.query(
    `WITH moved AS (UPDATE offsets SET next = $4, epoch = $5 WHERE topic = $1 AND partition = $2 AND next = $3 RETURNING 1)
     INSERT INTO orders SELECT unnest($6::bytea[]) FROM moved`,
    [topic, partition, from, next, epoch, records.map(({ value }) => value)],
  )
  if (rowCount === 0) throw new Error(`the stored offset is no longer ${from}`)
}

log.consumeBatches({ group: 'postgres', topics: ['orders'], concurrency: 4, offsets: { load } }, store)
process.once('SIGINT', () => log.close().finally(() => database.end()))
