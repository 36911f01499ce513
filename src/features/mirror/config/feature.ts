// Joins mirrors to the settings.

import type { ConfigFeature, Resolution } from '../../../base/config/config-feature.ts'
import { MIRROR_SETTING, mirrorOriginOf, mirrorSourcesOf } from './sources.ts'

export const mirrorInConfig = {
  settings: {
    'millrace.mirror.interval.ms': {
      type: 'INT',
      default: '5000',
      min: 10,
      after: 'millrace.metadata.ignore',
      documentation:
        'How often topics, configs, committed offsets and ACLs are copied from the source of a mirror. Records are copied as they come.',
    },
  },
  secretKeys: MIRROR_SETTING,
  resolve: ({ secrets, origin }: Resolution<unknown>) => ({
    mirrorSources: mirrorSourcesOf(secrets),
    mirrorOrigin: mirrorOriginOf(origin),
  }),
} as const satisfies ConfigFeature
