// A preload for the manual's programs, whose effect is a line on the console. Here that line goes to the file EFFECTS.
// For a worker that file is its database, which is down while the file OUTAGE exists. It never takes an order that is
// `faulty`, and one that is `fatal` kills the process.
import { appendFileSync, existsSync } from 'node:fs'

console.log = (line) => {
  if (line.startsWith('packed')) {
    if (line.includes('fatal')) process.kill(process.pid, 'SIGKILL')
    if (line.includes('faulty') || existsSync(process.env.OUTAGE)) {
      appendFileSync(process.env.EFFECTS, `failed ${line}\n`)
      throw new Error('the database is down')
    }
  }
  appendFileSync(process.env.EFFECTS, `${line}\n`)
}
