// AlterShareGroupOffsets (key 91), version 0: sets the start offsets of an empty share group, and creates the group if
// needed (KIP-932). Runs on the connection's shard, which calls the group coordinator.
import { Operation } from '../../base/model/acl.ts'
import { ZERO_UUID } from '../../base/model/uuid.ts'
import { alterShareGroupOffsetsCodec } from '../../base/wire/generated/91-alter-share-group-offsets.ts'
import { defineShardApi } from './define-api.ts'
import { errorFields } from './errors.ts'
import { changeShareOffsets } from './group-calls.ts'
import { topicDenied } from './permissions.ts'

export const alterShareGroupOffsets = defineShardApi(alterShareGroupOffsetsCodec, (request, context) =>
  changeShareOffsets(context, Operation.Read, alterShareGroupOffsetsCodec, request, ({ topicName, partitions }) => ({
    topicName,
    topicId: ZERO_UUID,
    partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, ...errorFields(topicDenied) })),
  })),
)
