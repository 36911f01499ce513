// A worker whose first job kills the process: `node killing-job.mjs OPTIONS_AS_JSON WORK_OPTIONS_AS_JSON`. It prints
// each job with its attempt, and ends after the second job.
import { writeSync } from 'node:fs'
import { Engine } from '../../../dist/esm/index.js'

const engine = await Engine.open(JSON.parse(process.argv[2]))
const jobs = await engine.topic('jobs')
if ((await jobs.offsets(0)).end === 0) await jobs.appendMany(0, [{ value: 'fatal' }, { value: 'next' }])
engine.work({ group: 'workers', topics: ['jobs'], ...JSON.parse(process.argv[3]) }, ({ value, deliveryCount }) => {
  writeSync(1, `${value} ${deliveryCount}\n`)
  if (`${value}` === 'fatal') process.kill(process.pid, 'SIGKILL')
  else setImmediate(() => engine.close())
})
