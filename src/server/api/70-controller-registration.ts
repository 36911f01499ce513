// ControllerRegistration (key 70), version 0: a controller registers its listeners and supported features (KIP-919).
// Runs on the control thread.
import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { controllerRegistrationCodec } from '../../base/wire/generated/70-controller-registration.ts'
import { defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'

export const controllerRegistration = defineControlApi(
  controllerRegistrationCodec,
  async (request, context) => {
    const { error } = await context.submit('register-controller', request)
    if (error?.code === ErrorCode.UnsupportedVersion)
      context.warnOnce(`controller ${request.controllerId} cannot register: ${error.message}`)
    return errorFields(error)
  },
  { clusterOperation: Operation.ClusterAction, errorResponse: errorFields },
)
