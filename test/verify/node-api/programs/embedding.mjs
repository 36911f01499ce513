// Stores a record in an engine, or prints why it cannot.
import { Engine } from 'millrace'

async function main() {
  const engine = await Engine.open({ dir: process.argv[2] })
  const { offset } = await (await engine.topic('events')).send({ value: 'a' })
  await engine.close()
  console.log(`stored at ${offset}`)
}

main().catch((error) => console.log(error.message))
