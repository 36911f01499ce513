// Uses all that the packed client loads only on demand: `node features.cjs import|require GIVEN_AS_JSON`.
const assert = require('node:assert/strict')

const [way, json] = process.argv.slice(2)
const given = JSON.parse(json)

async function lastRecordOf(topic) {
  const records = []
  for await (const batch of topic.read(0)) records.push(...batch)
  return records.at(-1)
}

async function main() {
  const client = way === 'import' ? await import('millrace-client') : require('millrace-client')
  assert.deepEqual(Object.keys(client).sort(), given.exports)

  for (const compression of ['none', 'gzip', 'snappy', 'lz4', 'zstd']) {
    const log = await client.connect({ ...given.secured, compression })
    const topic = await log.topic(compression, { partitions: 1 })
    const value = `${way} ${compression} `.repeat(10_000)
    await topic.send({ value })
    assert.equal(`${(await lastRecordOf(topic)).value}`, value)
    await log.close()
  }

  const log = await client.connect(given.plain)
  for (const name of given.schemaTypes) {
    const topic = await log.topic(name, { partitions: 1, schema: true })
    await topic.send({ value: { item: 'a kettle' } })
    assert.deepEqual({ ...(await topic.decode(await lastRecordOf(topic))) }, { item: 'a kettle' })
  }
  await log.close()
  process.stdout.write('all work\n')
}

main()
