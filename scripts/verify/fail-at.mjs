// What does a broker do whose disk fails, or is full? As in kill-at.mjs a fault falls on every call by which it changes its
// disk, one after the other:
//
//   EIO      The broker ends and says why. A sync that failed is not tried again. The next start has what was acknowledged.
//   ENOSPC   So does every later call that needs room, until there is some again: the broker goes on then, without a
//            restart, and everything that was begun is done. Till then it can be read. A start ends and says why, but for one
//            that is done when only files of the journal are missing. So does a stop, which is no failure.
//
//   node scripts/verify/fail-at.mjs [--error EIO|ENOSPC] [--history WORDS] [--from N] [--small]
import { setTimeout as sleep } from 'node:timers/promises'
import { Client, ConnectionEnded } from './lib/client.mjs'
import { eachHistory, faultOptions, isWanted } from './lib/fault-at.mjs'
import { verify } from './lib/verify.mjs'

const END_MS_MAX = 5000
/** How long there is no room. */
const FULL_MS = 60
const SAYS_WHY = /: (EIO|ENOSPC)/
const NEED_ROOM = ['create', 'write', 'rename', 'directory']

const ERRORS = {
  EIO: { fault: { action: 'EIO' }, judge: judgeEnd },
  ENOSPC: {
    fault: { action: 'ENOSPC', calls: NEED_ROOM, lasting: true, half: true },
    judge: judgeNoRoom,
  },
}

/** It ends, and says why. */
async function judgeEnd({ faults, broker, acting }) {
  await acting
  if (faults.fallen === null) return null
  const ended = await within(END_MS_MAX, broker.ended())
  if (ended === undefined) return 'the broker goes on'
  if (ended !== 1) return `it ended with ${ended}`
  if (faults.retriedSyncs > 0) return 'a sync that had failed was tried again'
  return SAYS_WHY.test(broker.log) ? null : `it does not say why it ended:\n${broker.log}`
}

/** It ends in time, as if there were room. */
async function judgeStop({ broker, acting }) {
  await acting
  const ended = await within(END_MS_MAX, broker.ended())
  return ended === 0 ? null : `it ended with ${ended}:\n${broker.log}`
}

async function judgeNoRoom(played) {
  const { faults, broker, acting, isBrief, isStop } = played
  let isDone = false
  acting.then(() => {
    isDone = true
  })
  while ((isBrief || faults.fallen === null) && !isDone) await sleep(2)
  if (faults.fallen === null) return null
  if (isStop) return judgeStop(played)
  // The files of a new journal are made while the broker serves already.
  if (isBrief && !broker.isRunning) return judgeEnd(played)
  const reader = await Client.connect(broker.port).catch(() => null)
  if (reader === null || !broker.isRunning) return judgeEnd(played)
  return judgeServing(played, reader).catch((error) => {
    // A write of the start may fail a moment after the broker has begun to listen.
    if (isBrief && error instanceof ConnectionEnded) return judgeEnd(played)
    throw error
  })
}

/** The broker can be read while there is no room, and goes on when there is some. */
async function judgeServing(played, reader) {
  const { faults, broker, known, acting, isBrief } = played
  const unreadable = await known.unreadable(reader)
  await sleep(FULL_MS)
  faults.disarm()
  const goesOn = acting.then(() => true)
  if ((await within(END_MS_MAX, goesOn)) === undefined) return 'it does not go on when there is room'
  if (!broker.isRunning) return isBrief ? judgeEnd(played) : `it ended:\n${broker.log}`
  return unreadable ?? (await known.damage(reader))
}

/** Undefined if it takes longer. */
function within(ms, promise) {
  return Promise.race([promise, sleep(ms)])
}

await verify('fail-at', { ...faultOptions, error: { type: 'string' } }, async ({ error: only, ...options }, report) => {
  for (const [error, { fault, judge }] of Object.entries(ERRORS)) {
    if (only !== undefined && only !== error) continue
    report.say(error)
    await eachHistory(options, report, true, async (play, onFault) => {
      const { faults, data, isBrief, isStop } = play
      for (let nth = 1; ; nth++) {
        if (!isWanted(nth, options)) continue
        const { broker, known, acting } = await play.begin({ ...fault, nth })
        const wrong = await judge({ faults, broker, known, acting, isBrief, isStop })
        const { fallen } = faults
        faults.disarm()
        await broker.kill()
        if (fallen !== null) onFault(fallen)
        const damage = wrong ?? (await play.damageAfter(known, data))
        if (damage !== null && fallen !== null) return `${fallen.call} ${nth}, of ${fallen.path}: ${damage}`
        if (damage !== null || fallen === null) return damage
      }
    })
  }
})
