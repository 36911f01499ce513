// A service that books each order, ships it, and logs through pino. It needs no restart when its database, the schema
// registry or all brokers are away for a while. Any number of these may run, and may be killed at any time.
//
//   npm install PATH/millrace-0.7.0.tgz && npm run build && psql -f tables.sql && npm start
//
// MILLRACE_BOOTSTRAP and MILLRACE_REGISTRY name the cluster, and PGHOST and PGUSER the database. The topic `orders` has
// values with a schema, and the fields `id` and `cents`.
import { connect } from 'millrace/client'
import pg from 'pg'
import pino from 'pino'

const { MILLRACE_BOOTSTRAP: bootstrap = '127.0.0.1:9092', MILLRACE_REGISTRY: registry = 'http://127.0.0.1:8081' } =
  process.env

// Lines are stored on this host first, so an outage of the cluster loses none.
const options = { dir: './log', topic: 'service-log', forward: { bootstrap } }
const logger = pino(pino.transport({ target: 'millrace/pino', options }))

const database = new pg.Pool({ connectionTimeoutMillis: 5000 })
database.on('error', (error) => logger.warn(error, 'an idle connection has failed'))

// Delivery is at least once, so both statements may run twice for one order.
async function book({ value: { id, cents } }) {
  await database.query('INSERT INTO ledger VALUES ($1, $2) ON CONFLICT DO NOTHING', [id, cents])
}

async function ship({ value: { id } }) {
  await database.query('INSERT INTO shipments VALUES ($1) ON CONFLICT DO NOTHING', [id])
  logger.info({ id }, 'shipped')
}

async function main() {
  const log = await connect({ bootstrap, registry, onNotice: (message) => logger.warn(message) })
  const orders = { topics: ['orders'], schema: true, concurrency: 8 }
  const ledger = log.consume({ ...orders, group: 'ledger', order: 'key' }, book)
  const shipping = log.work({ ...orders, group: 'shipping' }, ship)
  shipping.on('givenUp', ({ partition, offset, error }) =>
    logger.error({ partition, offset, err: error }, 'not shipped'),
  )

  process.once('SIGTERM', async () => {
    await log.close({ timeoutMs: 20_000 }).catch((error) => logger.error(error, 'some work will be repeated'))
    await database.end()
    logger.info('stopped')
  })
  // These reject if the service stops first. Any failure also rejects `closed`, which ends the process.
  const starts = await Promise.allSettled([ledger.ready(), shipping.ready()])
  if (starts.every(({ status }) => status === 'fulfilled')) process.stdout.write('ready\n')
}

main()
