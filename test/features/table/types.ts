// Some of these calls must compile, and some must not. `npm run check` compiles this file, and nothing runs it.
import type { Engine, Log, Table } from '../../../src/index.ts'

interface Event {
  readonly cents: number
}

export async function truthful(log: Log, engine: Engine): Promise<unknown[]> {
  const bytes = await log.table('bytes')
  const parsed = await engine.table('parsed', { json: (parsed) => parsed as Event })
  const sums = await log.table<Event, number>('sums', { schema: true, reduce: (sum = 0, { cents }) => sum + cents })
  const named: [Table, Table<Event>, Table<Event, number>] = [bytes, parsed, sums]
  return [
    named,
    bytes.put('k', 'text'),
    bytes.get('k')?.value.readUInt8(),
    parsed.get('k')?.value.cents,
    sums.get('k')?.value.toFixed(),
  ]
}

export async function untruthful(log: Log): Promise<unknown[]> {
  const sums = await log.table<Event, number>('sums', { json: true, reduce: (sum = 0, { cents }) => sum + cents })
  return [
    // @ts-expect-error Without json or schema, the rows are bytes.
    log.table<Event>('events'),
    // @ts-expect-error Without reduce, the rows are events.
    log.table<Event, number>('events', { json: true }),
    // @ts-expect-error A put takes an event, and not the state.
    sums.put('k', 5),
  ]
}
