// The process behind embedded-brokers.ts. Each message closes the running broker, and starts another if it has options.
// The result has the port or an error. A broker that fails later is closed and then reported.
import { Broker } from '../../../dist/index.js'

let running = null
process.on('disconnect', () => process.exit())
process.on('message', async (options) => {
  try {
    const last = running
    running = null
    await last?.close()
    if (options !== false) running = await Broker.start(options)
    process.send({ port: running?.port ?? 0 })
    if (running !== null) reportFailure(running)
  } catch (error) {
    process.send({ error: error.message })
  }
})

async function reportFailure(broker) {
  const { message } = await broker.failed
  // If the broker is being closed, `close` reports the failure.
  if (running !== broker) return
  running = null
  await broker.close()
  process.send({ failed: message })
}
