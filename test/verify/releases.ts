// Is this build compatible with the releases? It must open the fixtures of each whole: directories that the release has
// written, and left by a clean stop or by kill -9. And the programs of the last release must run on it.
//
//   npm run verify -- releases [--release COMMIT] [--only data|programs] [--small]     needs a clone with its history,
//     a JDK, and Maven once
//
// With `--small`, each kind of data is opened after only one of the two ends.
import { basename } from 'node:path'
import { removeDirectory } from '../kit/directories.ts'
import { RELEASES, releaseOf } from './lib/releases.ts'
import { requirePrograms, verify } from './lib/verify.ts'
import { type CaseFixture, fixturesOf, unpack } from './releases/fixtures.ts'
import { checkPrograms } from './releases/programs.ts'

const OPTIONS = { only: { type: 'string' }, release: { type: 'string' } } as const

await verify('releases', OPTIONS, async ({ small, only, release }, report) => {
  if (only !== undefined && only !== 'data' && only !== 'programs') throw new Error('the parts are data and programs')
  requirePrograms('javac', 'tar')

  const releases = release === undefined ? RELEASES : [releaseOf(release)]
  const fixtures = only === 'programs' ? [] : releases.flatMap((each) => fixturesOf(each, report.directory))
  for (const fixture of small ? fixtures.filter(isInSmallRun) : fixtures) {
    let isWhole = true
    const check = (holds: boolean, claim: string) => {
      isWhole &&= holds
      report.check(holds, claim)
    }
    report.say(`${fixture.release.version}, format ${fixture.release.format}: ${basename(fixture.folder)}`)
    await unpack(fixture)
    await fixture.dataCase.check(fixture, { ...report, check }, small)
    // Together the journals would take several gigabytes.
    if (isWhole) await removeDirectory(fixture.folder)
  }
  if (only !== 'data') await checkPrograms(report)
})

/** The releases take turns. Recovery after a kill reads the most, so the last release has that end. */
function isInSmallRun({ dataCase, release, end }: CaseFixture): boolean {
  const age = RELEASES.length - 1 - RELEASES.indexOf(release)
  return dataCase.endsOf(release).length === 1 || end === (age % 2 === 0 ? 'kill' : 'stop')
}
