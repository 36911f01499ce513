// kafkajs and millrace's own client with their defaults. programs.ts describes the arguments and the lines, which here
// follow the name of the client.
import { createRequire } from 'node:module'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '../../../src/apps/node-api/index.ts'

interface Keyed {
  readonly key: string
  readonly value: string
}

interface Delivery {
  readonly key: unknown
  readonly value: unknown
  readonly partition: number
  readonly offset: number | string
}

interface NodeClient {
  send(records: Keyed[]): Promise<unknown>
  transact(records: Keyed[], isAborted: boolean): Promise<unknown>
  consume(onRecord: (record: Delivery) => Promise<void>): Promise<unknown>
}

const [name, verb, bootstrap = '', topic = '', ...rest] = process.argv.slice(2)
const [transactionalId = '', guarantee] = verb === 'produce' ? rest : []
const [group = '', protocol, start, napMs] = rest

async function kafkajs(): Promise<NodeClient> {
  const { Kafka, logLevel } = createRequire(`${process.env.PACKAGES}/`)('kafkajs')
  const kafka = new Kafka({ brokers: bootstrap.split(','), logLevel: logLevel.NOTHING })
  const idempotent = guarantee === 'idempotent' || transactionalId !== ''
  const producer = kafka.producer({
    ...(idempotent && { idempotent, maxInFlightRequests: 1 }),
    ...(transactionalId && { transactionalId }),
  })
  if (verb === 'produce') await producer.connect()
  return {
    send: (messages) => producer.send({ topic, messages }),
    async transact(messages, isAborted) {
      const transaction = await producer.transaction()
      await transaction.send({ topic, messages }).catch(async (error: Error) => {
        await transaction.abort()
        throw error
      })
      await (isAborted ? transaction.abort() : transaction.commit())
    },
    async consume(onRecord) {
      const consumer = kafka.consumer({ groupId: group })
      await consumer.subscribe({ topics: [topic], fromBeginning: start === 'earliest' })
      await consumer.run({
        eachMessage: ({ partition, message }: { partition: number; message: Delivery }) =>
          onRecord({ ...message, partition }),
      })
    },
  }
}

async function millrace(): Promise<NodeClient> {
  const log = await connect({ bootstrap })
  const opened = await log.topic(topic)
  const abort = new Error('the transaction is to be aborted')
  return {
    send: (records) => Promise.all(records.map((record) => opened.send(record))),
    transact: (records, isAborted) =>
      log
        .transaction(transactionalId, async (transaction) => {
          await Promise.all(records.map((record) => transaction.send(topic, record)))
          if (isAborted) throw abort
        })
        .catch((error) => error === abort || Promise.reject(error)),
    consume: async (onRecord) =>
      log.consume(
        { group, topics: [topic], protocol: protocol as 'classic', from: start === 'earliest' ? 'beginning' : 'end' },
        onRecord,
      ),
  }
}

/** kafkajs keeps no order between concurrent sends, and no client has two transactions open. So these take turns. */
async function inTurns(client: NodeClient): Promise<void> {
  const waiting: string[] = []
  createInterface({ input: process.stdin }).on('line', (line) => waiting.push(line))
  for (let count = 1; ; count++) {
    while (waiting.length === 0) await sleep(1)
    const lines = [...waiting]
    for (const line of lines) console.log(`begun ${line}`)
    const records = lines.map(recordOf)
    const isAborted = transactionalId !== '' && count % 5 === 0
    const sending = transactionalId === '' ? client.send(records) : client.transact(records, isAborted)
    const failure = await sending.then(() => null).catch((error: Error) => error)
    if (isAborted && failure === null) continue
    for (const line of waiting.splice(0, lines.length)) report(line, failure)
  }
}

function recordOf(line: string): Keyed {
  const [key = '', value = ''] = line.split(' ')
  return { key, value }
}

function report(line: string, error: Error | null): void {
  console.log(error === null ? `acknowledged ${line}` : `failed ${line} ${error.message}`)
}

const client = await (name === 'kafkajs' ? kafkajs() : millrace())
if (verb === 'consume') {
  await client.consume(async ({ key, value, partition, offset }) => {
    if (`${value}` === 'nap') await sleep(Number(napMs))
    console.log(`read ${key} ${value} ${partition} ${offset}`)
  })
} else {
  console.log('ready')
  if (name === 'kafkajs' || transactionalId !== '') await inTurns(client)
  for await (const line of createInterface({ input: process.stdin })) {
    client.send([recordOf(line)]).then(
      () => report(line, null),
      (error) => report(line, error),
    )
  }
}
