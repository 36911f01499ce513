// Joins mirrors to the control thread.

import type { ControlFeature } from '../../../server/broker/control-feature.ts'
import { serveMirrorChanges } from '../api/mirrors.ts'
import { summarizeMirrorChanges, summarizeMirrorQuery } from '../api/summaries.ts'
import { MIRROR_RULES } from '../controller/rules.ts'
import { NodeMirrors } from './node-mirrors.ts'

export const mirrorOnControl: ControlFeature = {
  name: 'mirror',
  rules: MIRROR_RULES,
  apiOf: () => ({
    configsTunnel: {
      isUsedBy: ({ mirrorChanges }) => Boolean(mirrorChanges),
      serve: ({ mirrorChanges, validateOnly }, context) => serveMirrorChanges(mirrorChanges!, validateOnly, context),
      summarize: ({ mirrorChanges }, responses) => summarizeMirrorChanges(mirrorChanges!, responses),
    },
    summarizeLogDirsTunnel: summarizeMirrorQuery,
  }),
  serviceOf: (host) => new NodeMirrors(host),
  registrationTags: { knowsMirrors: true },
}
