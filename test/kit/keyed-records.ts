// Keys for the tests of growing topics, which place them by murmur2.
import { hashOfKey } from '../../src/base/model/key-hashes.ts'

/** Returns a key that belongs in that partition of so many. */
export function keyFor(partition: number, partitionCount: number): string {
  for (let i = 0; ; i++) if (partitionOf(`key${i}`, partitionCount) === partition) return `key${i}`
}

/** Returns the input of `millrace produce --key-separator :`. Each of twenty keys gets the numbers of the range. */
export function numbered(from: number, to: number): string {
  const lines: string[] = []
  for (let number = from; number < to; number++)
    for (let key = 0; key < 20; key++) lines.push(`key${key}:key${key} ${number}\n`)
  return lines.join('')
}

/** Returns each key's numbers in the order of the values, once for all keys that agree. */
export function ordersIn(values: readonly string[]): string[] {
  const byKey = new Map<string, string[]>()
  for (const [key, number] of values.map((value) => value.trim().split(' ')))
    byKey.set(key!, [...(byKey.get(key!) ?? []), number!])
  return [...new Set(Array.from(byKey.values(), (numbers) => numbers.join()))]
}

/** Returns the keys of the records that are in another partition than their hash gives them. */
export function misplacedIn(records: readonly { key: string; partition: number }[], partitionCount: number): string[] {
  return records.filter(({ key, partition }) => partitionOf(key, partitionCount) !== partition).map(({ key }) => key)
}

function partitionOf(text: string, partitionCount: number): number {
  const key = Buffer.from(text)
  return hashOfKey('murmur2', key, 0, key.length) % partitionCount
}
