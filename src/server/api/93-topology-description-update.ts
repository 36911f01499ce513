// StreamsGroupTopologyDescriptionUpdate (key 93), version 0 (KIP-1331). Apache Kafka hands the description to a Java
// plugin. Like a Kafka broker without one, millrace asks no member for it, and rejects it. Runs on the connection's
// shard.

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { streamsGroupTopologyDescriptionUpdateCodec } from '../../base/wire/generated/93-topology-description-update.ts'
import { STREAMS_FEATURE } from '../../cluster/controller/feature-levels.ts'
import { defineShardApi } from './define-api.ts'
import { errorFields } from './errors.ts'
import { validateGroupCall } from './group-calls.ts'

const NO_PLUGIN = { code: ErrorCode.UnsupportedVersion, message: 'millrace stores no topology descriptions.' }

export const streamsGroupTopologyDescriptionUpdate = defineShardApi(
  streamsGroupTopologyDescriptionUpdateCodec,
  ({ groupId }, context) =>
    errorFields(validateGroupCall(context, STREAMS_FEATURE, Operation.Read, groupId) ?? NO_PLUGIN),
)
