// Lists the fixtures of a release, and packs and unpacks them. Each is a tar archive in zstd.
import { createReadStream, createWriteStream, mkdirSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { constants, createZstdCompress, createZstdDecompress } from 'node:zlib'
import { runToEnd } from '../../kit/run.ts'
import type { Release } from '../lib/releases.ts'
import { ACCEPTED_LOSS } from './accepted-loss.ts'
import { BROKER } from './broker.ts'
import { BYPASS } from './bypass.ts'
import type { DataCase, Fixture } from './data-case.ts'
import { ENGINE } from './engine.ts'
import { FEATURES } from './features.ts'
import { GROWTH } from './growth.ts'
import { RUINED_CLUSTER, RUINED_NODE } from './ruined-metadata.ts'

const CASES = [BROKER, ENGINE, FEATURES, GROWTH, ACCEPTED_LOSS, BYPASS, RUINED_NODE, RUINED_CLUSTER]

/** A journal has the same batches as the segments, and a long window finds them there. */
const PACKING = {
  [constants.ZSTD_c_compressionLevel]: 15,
  [constants.ZSTD_c_enableLongDistanceMatching]: 1,
  [constants.ZSTD_c_windowLog]: 27,
}

export interface CaseFixture extends Fixture {
  readonly dataCase: DataCase
  readonly archive: string
}

/** Each gets a folder in `scratch`. */
export function fixturesOf(release: Release, scratch: string): CaseFixture[] {
  const commit = release.commit.slice(0, 8)
  return CASES.flatMap((dataCase) =>
    dataCase.endsOf(release).map((end) => {
      const name = `${dataCase.name}-${end}`
      const archive = join(import.meta.dirname, 'fixtures', commit, `${name}.tar.zst`)
      return { dataCase, release, end, archive, folder: join(scratch, `${commit}-${name}`) }
    }),
  )
}

export async function pack({ folder, archive }: CaseFixture): Promise<void> {
  const tar = `${folder}.tar`
  const anonymous = ['--owner=0', '--group=0', '--numeric-owner']
  await runToEnd(['tar', '-cf', tar, '--sort=name', '--exclude=*.stderr', ...anonymous, '-C', folder, '.'])
  mkdirSync(dirname(archive), { recursive: true })
  await pipeline(createReadStream(tar), createZstdCompress({ params: PACKING }), createWriteStream(archive))
  rmSync(tar)
}

export async function unpack({ folder, archive }: CaseFixture): Promise<void> {
  const tar = `${folder}.tar`
  await pipeline(createReadStream(archive), createZstdDecompress({ chunkSize: 1 << 20 }), createWriteStream(tar))
  mkdirSync(folder)
  await runToEnd(['tar', '-xf', tar, '--no-same-owner', '-C', folder])
  rmSync(tar)
}
