// Checks that millrace authorizes as Apache Kafka does. Every API of both kinds of listener is sent to both brokers by
// callers with different ACLs. Compared are the error codes, the authorized operations, whether the caller's own
// resource is named, and whether the connection is closed.
//
//   npm run verify -- permissions [--api NAME] [--show]     needs a JDK, and Maven once

import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { verify } from './lib/verify.ts'
import { TABLES, type Trial, titleOf, trialsOf } from './permissions/callers.ts'
import { CASES } from './permissions/cases.ts'
import { DIFFERENCES } from './permissions/differences.ts'
import { keyOf, Side } from './permissions/side.ts'

const SMALL = /^(Produce|Fetch|Metadata|CreateTopics|OffsetCommit|Vote)$/
/** These need no right, and Kafka serves them only with a plugin. */
const WITHOUT_CASE = /Telemetry/
const ERROR_NAMES = new Map(Object.entries(ErrorCode).map(([name, code]) => [code as number, name]))

const options = { api: { type: 'string' }, show: { type: 'boolean' } } as const

await verify('permissions', options, async (flags, { directory, check, say }) => {
  const every = trialsOf(CASES)
  const untried = TABLES.flatMap(({ kind, all }) =>
    [...all.values()].filter(
      ({ key, name }) =>
        !WITHOUT_CASE.test(name) && !every.some((trial) => trial.listener === kind && keyOf(trial) === key),
    ),
  )
  check(untried.length === 0, `every API has a case ${untried.map(({ name }) => `; not ${name}`).join('')}`.trim())

  const trials = every.filter(({ of }) =>
    flags.api === undefined ? !flags.small || SMALL.test(of.api) : of.api === flags.api,
  )
  const sides = await Promise.all((['kafka', 'millrace'] as const).map((make) => Side.start(make, directory, trials)))
  const versions = {
    broker: await Promise.all(sides.map((side) => side.versions('broker'))),
    controller: await Promise.all(sides.map((side) => side.versions('controller'))),
  }
  const explained = new Map<string, number>()
  let equal = 0
  for (const trial of trials) {
    const version =
      trial.of.version ?? Math.min(...versions[trial.listener].flatMap((ofSide) => ofSide.get(keyOf(trial)) ?? []))
    const responses = await Promise.all(sides.map((side) => side.send(trial, version)))
    const [theirs, ours] = responses.map((response) => outcomeOf(response, trial))
    const line = `${titleOf(trial)}, ${trial.identity}: Kafka ${theirs}, millrace ${ours}`
    const reason = DIFFERENCES.find(({ line: pattern }) => pattern.test(line))?.reason
    if (theirs === ours) equal++
    else if (reason === undefined) check(false, line)
    else explained.set(reason, (explained.get(reason) ?? 0) + 1)
    if (flags.show) say(line)
  }
  for (const [reason, count] of explained) say(`${count} differ: ${reason}`)
  check(equal > 0, `${equal} of ${trials.length} responses are equal`)
})

function outcomeOf(response: unknown, { name }: Trial): string {
  if (response === null) return '[closed]'
  const parts = new Set<string>()
  JSON.stringify(response, (key, value) => {
    // Lists have the resources of other callers too, which differ in time.
    if (/^caller-\d+$/.test(value?.name) && value.name !== name) return void parts.add('others')
    if (/errorCode$/i.test(key) && value !== ErrorCode.None) parts.add(ERROR_NAMES.get(value) ?? `error ${value}`)
    if (/authorizedOperations$/i.test(key) && value >= 0) parts.add(`operations ${value.toString(2)}`)
    if (value === name || value === `${name}.owner`) parts.add('named')
    return value
  })
  return `[${[...parts].sort().join(' ')}]`
}
