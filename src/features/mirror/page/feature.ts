// Joins mirrors to the console's page.
import type { PageFeature } from '../../../apps/console/page/page-feature.ts'
import type { Status } from '../../../apps/console/responses.ts'
import type { StatusOfMirrors } from '../model/status.ts'
import { mirrorParts } from './mirrors.ts'

export const mirrorOnPage: PageFeature = {
  statusParts: ({ mirrors = [] }: Status & StatusOfMirrors) => mirrors.flatMap(mirrorParts),
}
