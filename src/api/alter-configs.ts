// What AlterConfigs and IncrementalAlterConfigs have in common: which resources may be altered and which changes of them
// make sense; topics' go on to the controller, all in one command.
//
// Of a broker's configs the defaults of topics may change while it runs (controller/alter-broker-configs.ts). All others are read at its
// start, from its file and options. Groups and subscriptions to client metrics have no configs here (see
// 32-describe-configs.ts): none can be set, and there is none to delete.
import { changeableDefaults } from '../config/changeable-defaults.ts'
import { storedSettingRefusal } from '../config/protective-settings.ts'
import type { ApiError, ConfigChange } from '../controller/commands.ts'
import { RESOURCE_BROKER, RESOURCE_CLIENT_METRICS, RESOURCE_GROUP, RESOURCE_TOPIC } from '../metadata/configs.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import type { ControlContext, ForwardingContext } from './define-api.ts'
import { errorFields } from './errors.ts'
import { configDenial } from './permissions.ts'

/** Kafka's numbers for operations. */
const OPERATIONS: readonly ConfigChange['operation'][] = ['set', 'delete', 'append', 'subtract']
export const SET = 0

export interface AlteredResource {
  readonly resourceType: number
  readonly resourceName: string
  readonly configs: readonly AlteredConfig[]
}

interface AlteredConfig {
  readonly name: string
  readonly configOperation: number
  readonly value: string | null
}

/** A resource of either API: AlterConfigs has no operations. */
interface NamedConfigs extends Omit<AlteredResource, 'configs'> {
  readonly configs: readonly (Omit<AlteredConfig, 'configOperation'> & Partial<AlteredConfig>)[]
}

interface AlteredResourceResult {
  errorCode: ErrorCode
  errorMessage: string | null
  resourceType: number
  resourceName: string
}

/** `isWhole`: what is not named goes back to its default. A resource that is named again is answered once. */
export async function alterConfigs(
  resources: readonly AlteredResource[],
  isWhole: boolean,
  validateOnly: boolean,
  context: ControlContext,
): Promise<AlteredResourceResult[]> {
  const refusals = new Map<string, ApiError | null>()
  const byKey = new Map<string, AlteredResource>()
  for (const resource of resources) {
    const key = keyOf(resource)
    refusals.set(
      key,
      byKey.has(key) ? invalid('Each resource must appear at most once.') : refusalOf(resource, context),
    )
    byKey.set(key, resource)
  }
  const topics = [...byKey.values()].filter((each) => {
    return each.resourceType === RESOURCE_TOPIC && refusals.get(keyOf(each)) === null
  })
  if (topics.length > 0) {
    const asked = topics.map(({ resourceName, configs }) => ({ name: resourceName, changes: configs.map(changeOf) }))
    const answer = await context.submit('alter-topic-configs', { topics: asked, isWhole, validateOnly })
    for (const [index, { refusal }] of answer.entries()) refusals.set(keyOf(topics[index]!), refusal)
  }
  const brokers = [...byKey.values()].filter((each) => {
    return each.resourceType === RESOURCE_BROKER && refusals.get(keyOf(each)) === null
  })
  if (brokers.length > 0) {
    const asked = brokers.map(({ resourceName, configs }) => ({ name: resourceName, changes: configs.map(changeOf) }))
    const answer = await context.submit('alter-broker-configs', { brokers: asked, isWhole, validateOnly })
    for (const [index, { refusal }] of answer.entries()) refusals.set(keyOf(brokers[index]!), refusal)
  }
  return Array.from(byKey, ([key, { resourceType, resourceName }]) => {
    return { ...errorFields(refusals.get(key)!), resourceType, resourceName }
  })
}

/**
 * Kafka's controllers store any setting of brokers, and leave its check to the broker that forwards it. So a setting that would end this
 * broker is refused here, with the rest of its request. Returns null if there is none.
 */
export function refuseProtective(
  { resources }: { resources: readonly NamedConfigs[] },
  { nodeId, brokerConfigs }: ForwardingContext,
): { responses: AlteredResourceResult[] } | null {
  const inFile = (name: string) =>
    brokerConfigs.find((each) => each.name === name && !each.isDefault)?.value ?? undefined
  const isOwn = ({ resourceType, resourceName }: NamedConfigs) =>
    resourceType === RESOURCE_BROKER && (resourceName === '' || Number(resourceName) === nodeId)
  for (const { name, value, configOperation = SET } of resources.filter(isOwn).flatMap(({ configs }) => configs)) {
    if (value === null || OPERATIONS[configOperation] === 'delete') continue
    const words = storedSettingRefusal(name, value, inFile(name))
    if (words === null) continue
    const error = errorFields(invalid(`Nothing was altered: ${name} ${words}`))
    const responses = resources.map(({ resourceType, resourceName }) => ({ ...error, resourceType, resourceName }))
    return { responses }
  }
  return null
}

function keyOf({ resourceType, resourceName }: AlteredResource): string {
  return `${resourceType} ${resourceName}`
}

function changeOf({ name, configOperation, value }: AlteredConfig): ConfigChange {
  return { name, operation: OPERATIONS[configOperation]!, value: value ?? '' }
}

/** What can be said without the controller. */
function refusalOf({ resourceType, resourceName, configs }: AlteredResource, context: ControlContext): ApiError | null {
  const unknown = configs.find(({ configOperation }) => OPERATIONS[configOperation] === undefined)
  if (unknown !== undefined) return invalid(`Unknown operations type ${unknown.configOperation}`)
  if (new Set(configs.map(({ name }) => name)).size < configs.length) {
    return invalid('Error due to duplicate config keys')
  }
  const given = configs.filter(({ configOperation }) => OPERATIONS[configOperation] !== 'delete')
  const nulls = given.filter(({ value }) => value === null)
  if (nulls.length > 0) return invalid(`Null value not supported for : ${namesOf(nulls)}`)
  const denial = configDenial(context, Operation.AlterConfigs, resourceType, resourceName)
  if (denial !== null) return denial
  switch (resourceType) {
    case RESOURCE_TOPIC:
      return null
    case RESOURCE_BROKER:
      return brokerRefusal(resourceName, context) ?? notWhileRunning(given)
    case RESOURCE_CLIENT_METRICS:
      if (resourceName === '') return invalid("Subscription name can't be empty")
      return given.length === 0 ? null : invalid(`Unknown client metrics configuration: ${namesOf(given)}`)
    case RESOURCE_GROUP:
      if (resourceName === '') return invalid('Default group resources are not allowed.')
      if (given.length === 0) return null
      return { error: ErrorCode.InvalidConfig, message: `Unknown group config name: ${namesOf(given)}` }
    default:
      return invalid(`Unknown resource type ${resourceType}`)
  }
}

/** The empty name stands for all brokers. A controller is asked by any broker of its cluster. */
function brokerRefusal(name: string, { nodeId, image }: ControlContext): ApiError | null {
  if (name === '') return null
  if (!/^-?\d{1,10}$/.test(name)) return invalid(`Node id must be an integer, but it is: ${name}`)
  if (Number(name) === nodeId || image.brokers.get(Number(name)) !== undefined) return null
  return invalid(`Unexpected broker id, expected ${nodeId}, but received ${name}`)
}

function notWhileRunning(given: readonly AlteredConfig[]): ApiError | null {
  const fixed = given.filter(({ name }) => !changeableDefaults.has(name))
  if (fixed.length === 0) return null
  return invalid(`Cannot update these configs dynamically, they are read when the broker starts: ${namesOf(fixed)}`)
}

function namesOf(configs: readonly AlteredConfig[]): string {
  return configs.map(({ name }) => name).join(', ')
}

function invalid(message: string): ApiError {
  return { error: ErrorCode.InvalidRequest, message }
}
