// A program that logs through millrace/pino: `node steered-logger.mjs DIRECTORY NAME BYTES`. At SIGUSR2 it logs 1,000
// numbered lines of that many bytes, and at SIGTERM it ends by itself.
import { fileURLToPath } from 'node:url'
import { pino } from 'pino'

const [dir, name, bytes] = process.argv.slice(2)
const target = fileURLToPath(new URL('../../../dist/esm/pino.js', import.meta.url))
const settings = { 'millrace.journal.bytes': 12 << 20 }
const transport = pino.transport({ target, options: { dir, topic: 'lines', settings } })
const logger = pino(transport)
const running = setInterval(() => {}, 1000)
let n = 0

transport.on('ready', () => process.stdout.write('ready\n'))
process.on('SIGTERM', () => clearInterval(running))
process.on('SIGUSR2', () => {
  for (let i = 0; i < 1000; i++) logger.info({ name, n: n++ }, 'x'.repeat(bytes))
  process.stdout.write(`logged ${n}\n`)
})
