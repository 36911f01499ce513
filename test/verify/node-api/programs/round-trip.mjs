// Writes and reads a record with each codec, and one with a schema: `node round-trip.mjs BOOTSTRAP REGISTRY NAME`.
import { connect } from 'millrace/client'

const [bootstrap, registry, name] = process.argv.slice(2)

async function main() {
  const log = await connect({ bootstrap, registry })
  for (const compression of ['gzip', 'snappy', 'lz4']) {
    const producer = await connect({ bootstrap, compression })
    await (await producer.topic(name, { partitions: 1 })).send({ value: compression.repeat(100) })
    await producer.close()
  }
  await (await log.topic('typed', { schema: true })).send({ value: { id: 7 } })

  const seen = []
  await new Promise((resolve) => {
    const note = (text) => seen.push(text) === 5 && resolve()
    log.consume({ group: name, topics: [name, 'zstd'] }, ({ value }) => note(`${value}`.slice(0, 3)))
    log.consume(
      { group: `${name}-typed`, topics: ['typed'], schema: true },
      ({ value, offset }) => offset === 0 && note(value.id),
    )
  })
  await log.close()
  console.log(seen.sort().join())
}

main()
