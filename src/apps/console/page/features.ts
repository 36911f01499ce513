// The features of the console's page.
import { growthOnPage } from '../../../features/growth/page/feature.ts'
import { mirrorOnPage } from '../../../features/mirror/page/feature.ts'
import { tableOnPage } from '../../../features/table/page/feature.ts'
import { tierOnPage } from '../../../features/tier/page/feature.ts'
import type { PageFeature } from './page-feature.ts'

// biome-ignore format: each feature has its own line
export const PAGE_FEATURES: readonly PageFeature[] = [
  tableOnPage,
  growthOnPage,
  mirrorOnPage,
  tierOnPage,
]
