// The tests of tables do these things with any log.
import type { Log, PutResult, Table, TableState } from '../../../src/index.ts'
import { gate } from '../../apps/node-api/package.ts'

/** Adds one to a counter, as the manual does. It repeats a put that may have been stored, which its id makes safe. */
export async function raise(table: Table<number, number>, key: string, id: string): Promise<PutResult> {
  for (;;) {
    const row = table.get(key)
    try {
      return await table.put(key, (row?.value ?? 0) + 1, { lastOffset: row?.offset ?? null, id })
    } catch (error) {
      const { code, mayBeWritten } = error as { code?: string; mayBeWritten?: boolean }
      if (code !== 'ERR_KEY_CONFLICT' && !mayBeWritten) throw error
    }
  }
}

export function valuesOf<State>(table: Table<never, State, unknown>): Record<string, State> {
  return Object.fromEntries(Array.from(table.entries(), ([key, { value }]) => [`${key}`, value]))
}

export async function untilState(table: Table<never, unknown, unknown>, state: TableState): Promise<void> {
  while (table.status.state !== state) await new Promise((resolve) => table.once('state', resolve))
}

/** Resolves when the records are in the log. The function that it resolves to ends the transaction. */
export async function openTransaction(log: Log, topic: string, records: Record<string, string>) {
  const written = gate()
  const ending = gate()
  let commits = false
  const done = log.transaction(`${topic} ${Object.keys(records)}`, async (tx) => {
    await Promise.all(Object.entries(records).map(([key, value]) => tx.send(topic, { key, value })))
    written.open()
    await ending.opened
    if (!commits) throw new Error('abort')
  })
  await Promise.race([written.opened, done])
  return async (outcome: 'commit' | 'abort') => {
    commits = outcome === 'commit'
    ending.open()
    await (commits ? done : done.catch(() => undefined))
  }
}

export async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const list: Item[] = []
  for await (const item of items) list.push(item)
  return list
}
