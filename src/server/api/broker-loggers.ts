// Serves Kafka's broker loggers (KIP-412) in DescribeConfigs and IncrementalAlterConfigs. A node has the one logger
// `root`. Runs on the control thread of that node, and stores nothing, so it works while no controller is active.

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { CONFIG_SET } from '../../base/model/protocol-values.ts'
import { LOG_LEVELS, type LogLevel } from '../../base/observe/log.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import { RESOURCE_BROKER_LOGGER } from '../../cluster/metadata/configs.ts'
import type { AlteredResource, AlteredResourceResult } from './alter-configs.ts'
import type { ControlContext } from './define-api.ts'
import { errorFields } from './errors.ts'
import { authorizeConfigs } from './permissions.ts'

export const ROOT_LOGGER = 'root'

export function isLogger({ resourceType }: Pick<AlteredResource, 'resourceType'>): boolean {
  return resourceType === RESOURCE_BROKER_LOGGER
}

export function validateLoggerNode(name: string, { nodeId }: ControlContext): ApiError | null {
  if (name === `${nodeId}`) return null
  return invalid(`This is node ${nodeId}, which has only its own loggers, and not those of '${name}'.`)
}

/** A duplicate resource gets one result, with an error. */
export function alterLoggers(
  resources: readonly AlteredResource[],
  validateOnly: boolean,
  context: ControlContext,
): AlteredResourceResult[] {
  const distinct = new Map<string, AlteredResource | null>()
  for (const each of resources) distinct.set(each.resourceName, distinct.has(each.resourceName) ? null : each)

  return Array.from(distinct, ([resourceName, resource]) => {
    const error =
      resource === null ? invalid('Each resource must appear at most once.') : alter(resource, validateOnly, context)
    return { ...errorFields(error), resourceType: RESOURCE_BROKER_LOGGER, resourceName }
  })
}

function alter(
  { resourceName, configs }: AlteredResource,
  validateOnly: boolean,
  context: ControlContext,
): ApiError | null {
  const error =
    authorizeConfigs(context, Operation.AlterConfigs, RESOURCE_BROKER_LOGGER, resourceName) ??
    validateLoggerNode(resourceName, context) ??
    validateChanges(configs)
  if (error === null && !validateOnly && configs.length > 0) context.logLevel.set(levelNamed(configs[0]!.value)!)
  return error
}

function validateChanges(configs: AlteredResource['configs']): ApiError | null {
  for (const { name, configOperation, value } of configs) {
    if (name !== ROOT_LOGGER) return invalidConfig(`There is no logger ${name}: millrace has only ${ROOT_LOGGER}.`)
    if (configOperation !== CONFIG_SET) return invalid(`The level of ${ROOT_LOGGER} can only be set.`)
    if (levelNamed(value) === undefined)
      return invalidConfig(`The log level ${value} is none of ${LOG_LEVELS.join(', ').toUpperCase()}.`)
  }
  return configs.length > 1 ? invalid(`The request sets ${ROOT_LOGGER} more than once.`) : null
}

function levelNamed(name: string | null): LogLevel | undefined {
  return LOG_LEVELS.find((level) => level.toUpperCase() === name)
}

function invalid(message: string): ApiError {
  return { code: ErrorCode.InvalidRequest, message }
}

function invalidConfig(message: string): ApiError {
  return { code: ErrorCode.InvalidConfig, message }
}
