// An earlier millrace: another clone, built, in the folder that MILLRACE_BEFORE names. The ratios show what a change
// costs.
//
//   MILLRACE_BEFORE=../before npm run bench:compare -- --peers before --settings default,os --rows 1,3 --pairs 3 --output=/tmp/before
import { resolve } from 'node:path'
import type { StartOptions } from '../compare/peer.ts'
import * as millrace from './millrace.ts'

const release = process.env.MILLRACE_BEFORE
if (!release) throw new Error('MILLRACE_BEFORE is not set: it names the folder of a built clone to compare with')

export const { settings, warmUpSecondsMax, syncedTopic } = millrace
export const name = 'before'
export const title = 'millrace before'
export const durability = 'the peer here is an earlier millrace, not Kafka'
export const install = () => millrace.install(release)
export const start = (options: StartOptions) => millrace.start(options, resolve(release))
