import { dumpLog, filesOf } from '../lib/dump-log.ts'

/**
 * Compares the transaction indexes, and the producer snapshots that `rebuilt` has, with those of `original`. `wrong`
 * has the lines that differ.
 */
export async function compareDumps(rebuilt: string, original: string, topic: string) {
  const indexes = [rebuilt, original].flatMap((directory) => filesOf(directory, topic, /\.txnindex$/))
  const files = [...new Set([...indexes, ...filesOf(rebuilt, topic, /\.snapshot$/)])]
  const actual = new Set(await dumpOf(rebuilt, files))
  const expected = new Set(await dumpOf(original, files))
  const wrong = [
    ...[...actual].filter((line) => !expected.has(line)),
    ...[...expected].filter((line) => !actual.has(line)).map((line) => `missing: ${line}`),
  ]
  return { wrong, lines: actual.size, files: files.length }
}

/** Counts the aborted transactions that span at least `count` segments. */
export async function abortedOverSegments(directory: string, topic: string, count: number) {
  const dump = await dumpOf(directory, filesOf(directory, topic, /\.txnindex$/))
  return dump.filter((line) => {
    const [, partition, first, last] = /^(\S+)\/.* firstOffset: (\d+) lastOffset: (\d+)/.exec(line)!
    const bases = filesOf(directory, partition!, /\.log$/).map((name) => Number.parseInt(name.split('/')[1]!, 10))
    return bases.filter((base) => base > Number(first) && base <= Number(last)).length >= count - 1
  }).length
}

/**
 * Resolves to the producer's last batch in a partition, without the fields that depend on the time or on earlier
 * starts.
 */
export async function lastMarkerOf(directory: string, partition: string, producerId: string) {
  const last = filesOf(directory, partition, /\.log$/).at(-1)!
  const dump = await dumpOf(directory, [last], '--print-data-log')
  const at = dump.findLastIndex((line) => line.includes(` producerId: ${producerId} `))
  return dump
    .slice(at, at + 2)
    .join('\n')
    .replaceAll(/(CreateTime|crc|partitionLeaderEpoch): \d+ /g, '')
}

/** Resolves to the tool's lines, each prefixed with the name of its file. */
async function dumpOf(directory: string, files: string[], ...flags: string[]) {
  let name = ''
  return (await dumpLog(directory, files, ...flags)).split('\n').flatMap((line) => {
    if (line.startsWith('Dumping ')) name = line.slice(`Dumping ${directory}/`.length)
    return line === '' || line.startsWith('Dumping ') ? [] : [`${name}: ${line}`]
  })
}
