// A preload that puts the wall clock ahead by the milliseconds in the file CLOCK_FILE.
import { readFileSync } from 'node:fs'

const READ_EVERY_MS = 20
const realNow = Date.now
let readAtMs = 0
let aheadMs = 0

Date.now = () => {
  const nowMs = realNow()
  if (nowMs - readAtMs >= READ_EVERY_MS) {
    readAtMs = nowMs
    aheadMs = Number(readFileSync(process.env.CLOCK_FILE, 'latin1'))
  }
  return nowMs + aheadMs
}
