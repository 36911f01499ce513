// Builds a release, lets it write its fixtures, and packs them into fixtures/. It is run once for each release.
//
//   npm run test:fixtures -- --release COMMIT [--only CASE]     needs a clone with its history, a JDK, and Maven once
import { mkdirSync, statSync } from 'node:fs'
import { basename } from 'node:path'
import { removeDirectory } from '../../kit/directories.ts'
import { installRelease, LAST_RELEASE, releaseOf } from '../lib/releases.ts'
import { verify } from '../lib/verify.ts'
import { fixturesOf, pack } from './fixtures.ts'

const OPTIONS = { release: { type: 'string', default: LAST_RELEASE.commit }, only: { type: 'string' } } as const

await verify('fixtures', OPTIONS, async ({ only, ...flags }, { directory, say }) => {
  const release = releaseOf(flags.release)
  const built = installRelease(release.commit)
  for (const fixture of fixturesOf(release, directory)) {
    if (only !== undefined && fixture.dataCase.name !== only) continue
    mkdirSync(fixture.folder)
    await fixture.dataCase.write(fixture, built)
    await pack(fixture)
    await removeDirectory(fixture.folder)
    say(`${basename(fixture.archive)}: ${Math.ceil(statSync(fixture.archive).size / 1000)} kB`)
  }
})
