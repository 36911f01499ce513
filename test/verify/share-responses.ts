// Sends the same random requests of share groups (KIP-932) to Apache Kafka and to millrace, and compares the responses.
//
//   npm run verify -- share-responses [--only members,records] [--seed N] [--count N] [--small]     needs a JDK, and
//     Maven once
//
//   members  heartbeats, describes, the three APIs of offsets, and what other kinds of groups ask under the same id
//   records  ShareFetch and ShareAcknowledge, of three members on one partition
//
// Messages and times are not compared. A difference that is intended is counted under its reason.
import { Random } from '../kit/random.ts'
import { outline } from './lib/outline.ts'
import { SEED_OPTION, verify } from './lib/verify.ts'
import { members } from './share-responses/members.ts'
import { records } from './share-responses/records.ts'
import { openSide, type Part, type Side } from './share-responses/side.ts'

const STEPS_PER_GROUP = 40
const SHOWN_MAX = 4

const options = {
  only: { type: 'string', default: 'members,records' },
  seed: SEED_OPTION,
  count: { type: 'string' },
} as const

await verify('share-responses', options, async ({ only, seed, count, small }, { directory, check, say }) => {
  const sides = await Promise.all(['kafka', 'millrace'].map((which) => openSide(which, directory)))
  const parts: Record<string, Part> = { members, records }
  for (const name of only.split(',')) {
    if (parts[name] === undefined) throw new Error(`--only takes members and records, not ${name}`)
    await compare(name, parts[name], sides, Number(count ?? (small ? 400 : 5000)))
  }

  async function compare(name: string, { begin, reasonOf }: Part, both: readonly Side[], total: number): Promise<void> {
    const random = new Random(Number(seed))
    const errors = new Set<number>()
    const reasons = new Map<string, number>()
    let sent = 0
    let equal = 0
    let differing = 0
    while (sent < total) {
      const groups = await Promise.all(both.map((side) => begin(side, `${name}-${sent}`)))
      const earlier: string[] = []
      // After a difference the two groups have nothing in common.
      for (let isSame = true; isSame && earlier.length < STEPS_PER_GROUP && sent < total; sent++) {
        const choices = 1 + random.below(1e9)
        const [theirs, ours] = (await Promise.all(
          groups.map(async ({ send }, i) => outline(await send(new Random(choices)), both[i]!)),
        )) as [string, string]
        for (const [, code] of theirs.matchAll(/rrorCode":(-?\d+)/g)) errors.add(Number(code))
        earlier.push(theirs)
        isSame = theirs === ours
        const reason = isSame ? null : (reasonOf?.(JSON.parse(theirs), JSON.parse(ours)) ?? null)
        if (isSame) equal++
        else if (reason !== null) reasons.set(reason, (reasons.get(reason) ?? 0) + 1)
        else if (++differing <= SHOWN_MAX) say([`${name} ${sent}: Kafka`, ...earlier, 'millrace', ours].join('\n'))
      }
      await Promise.all(groups.map(({ end }) => end()))
    }
    for (const [reason, times] of reasons) say(`${times} differ: ${reason}`)
    const codes = [...errors].sort((a, b) => a - b).join(', ')
    check(
      differing === 0,
      `${name}: ${equal} of ${total} responses are equal and ${differing} differ without a reason, with the error codes ${codes}`,
    )
  }
})
