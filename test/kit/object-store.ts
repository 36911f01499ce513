// Installs MinIO, for the tests that need a real object store.
import { join } from 'node:path'
import { cached, install } from './cache.ts'
import { hasProgram } from './run.ts'
import { withPeer } from './tier.ts'

const VERSION = '2025.01.20.14.49.07'

/** The options of a test that needs MinIO. It comes from conda-forge, so the test is skipped without micromamba. */
export const WITH_MINIO = withPeer(hasProgram('micromamba'))

export function installMinio(): string {
  return cached(`minio-${VERSION}`, (empty) =>
    install(['micromamba', 'create', '-y', '-p', join(empty, 'env'), '-c', 'conda-forge', `minio-server=${VERSION}`]),
  )
}
