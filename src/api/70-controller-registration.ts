// ControllerRegistration (key 70), version 0: a controller says where it is and what it supports. Runs on the control thread.
import { Operation } from '../security/authorizer.ts'
import {
  type ControllerRegistrationResponse,
  controllerRegistrationCodec,
} from '../wire/generated/70-controller-registration.ts'
import { defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'
import { clusterDenied, isClusterAllowed } from './permissions.ts'

export const controllerRegistration = defineControlApi(
  controllerRegistrationCodec,
  async (request, context): Promise<ControllerRegistrationResponse> => {
    const isAllowed = isClusterAllowed(context, Operation.ClusterAction)
    const { refusal } = isAllowed ? await context.submit('register-controller', request) : { refusal: clusterDenied }
    return { throttleTimeMs: 0, ...errorFields(refusal) }
  },
)
