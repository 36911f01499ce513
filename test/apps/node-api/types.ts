// What compiles and what does not. `npm run check` compiles this file, and nothing runs it.
import type { ConsumedRecord, ConsumeOptions, Engine, Log, Topic } from '../../../src/index.ts'

interface Order {
  readonly cents: number
}

const member = { group: 'billing', topics: ['orders'] }
const parseOrder = (parsed: unknown) => parsed as Order

export async function truthful(log: Log, engine: Engine, options: ConsumeOptions): Promise<unknown[]> {
  const bySchema = { ...member, schema: true }
  const orders: Topic<Order> = await log.topic('orders', { json: parseOrder })
  return [
    log.consume(options, ({ value }) => value?.readUInt8()),
    log.consume<Buffer>(member, (record: ConsumedRecord) => record.offset),
    log.consume<Order>(bySchema, ({ value }) => value?.cents),
    log.consumeBatches<Order>({ ...member, json: true }, ({ records }) => records[0]?.value?.cents),
    engine.work({ ...member, json: parseOrder, maxAttempts: undefined }, ({ value }) => value?.cents),
    orders.send({ value: { cents: 1 }, headers: { tenant: 'a' } }),
    log.topic<Order>('orders', { schema: { version: 2 } }),
    engine.topic<string>('orders', { partitions: undefined }),
    log.topic('orders'),
  ]
}

export function generic<Value>(log: Log, handler: (record: ConsumedRecord<Value>) => void): unknown[] {
  return [log.consume<Value>({ ...member, schema: true }, handler), log.topic<Value>('orders', { schema: true })]
}

export function lies(log: Log, engine: Engine): unknown[] {
  return [
    // @ts-expect-error The handler would get a Buffer.
    log.consume<Order>(member, () => {}),
    // @ts-expect-error So would one that only names its argument's type.
    log.consume(member, (record: ConsumedRecord<Order>) => record),
    // @ts-expect-error So would one that asks for text.
    engine.work<string>(member, () => {}),
    // @ts-expect-error Parsed JSON is no Buffer.
    log.consume({ ...member, json: true }, ({ value }) => value?.readUInt8()),
    // @ts-expect-error The topic would refuse objects.
    log.topic<Order>('orders', { partitions: 3 }),
    // @ts-expect-error So would one that a transaction only names.
    log.transaction('id', (tx) => tx.send<Order>('orders', { value: { cents: 1 } })),
    // @ts-expect-error The same holds without options.
    engine.topic<Order>('orders'),
  ]
}
