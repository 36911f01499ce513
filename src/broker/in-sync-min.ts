// Makes the `min.insync.replicas` of this broker's file that of the cluster, if eligible leader replicas are on and the cluster has none.
// A controller on a machine of its own does not see the brokers' files, and would keep no replica eligible.
//
// Owner: the control thread.
import { incrementalAlterConfigs } from '../client/apis.ts'
import { IN_SYNC_MIN, isElrEnabled } from '../controller/eligible-replicas.ts'
import { RESOURCE_BROKER } from '../metadata/configs.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { ErrorCode, errorName } from '../model/error-codes.ts'
import type { Log } from '../observe/log.ts'
import type { Reader } from '../wire/reader.ts'
import type { ControllerChannel } from './control/controller-channel.ts'

const SET = 0

/** The channel looks for NOT_CONTROLLER at the top of a response. */
const alterOneResource = {
  ...incrementalAlterConfigs,
  read: (reader: Reader, version: number) => incrementalAlterConfigs.read(reader, version).responses[0]!,
}

export interface InSyncMinOptions {
  readonly image: MetadataImage
  readonly channel: Pick<ControllerChannel, 'request'>
  readonly log: Pick<Log, 'warn'>
}

/** `image` has caught up. A request that fails is sent again after the next change of the metadata. */
export function shareInSyncMin(inSyncMin: number, { image, channel, log }: InSyncMinOptions): void {
  if (inSyncMin <= 1) return
  const configs = [{ name: IN_SYNC_MIN, configOperation: SET, value: `${inSyncMin}` }]
  const request = { resources: [{ resourceType: RESOURCE_BROKER, resourceName: '', configs }], validateOnly: false }
  let isSent = false
  const look = async () => {
    if (isSent || !isElrEnabled({ image }) || image.configs.of(RESOURCE_BROKER, '')?.has(IN_SYNC_MIN)) return
    isSent = true
    try {
      const { errorCode } = await channel.request(alterOneResource, request)
      if (errorCode !== ErrorCode.None) throw new Error(`the controller responds with ${errorName(errorCode)}`)
    } catch (error) {
      isSent = false
      log.warn({ err: error }, `${IN_SYNC_MIN}=${inSyncMin} is not set for the whole cluster yet: it is tried again`)
    }
  }
  image.listen({ batchApplied: look })
  look()
}
